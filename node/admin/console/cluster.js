import {cluster, problems, silent, watch} from './health.js'
import {date, h, plural, text} from './dom.js'

// page shows the nodes, and what is wrong.
export function page(_, __, signal) {
  const element = h('section', {class: 'page'})
  let shown
  watch(() => {
    const {status, error} = cluster
    const now = JSON.stringify([status, error?.message])
    if (now === shown) return // what somebody has marked stays marked
    shown = now
    element.replaceChildren(h('h1', {}, 'Cluster'), ...[
      error && h('p', {class: 'note bad', role: 'alert'}, `${error.message}.`, elsewhere(status)),
      ...(status ? draw(status) : [!error && h('p', {class: 'dim'}, 'Asking the nodes…')]),
    ].filter(Boolean))
  }, signal)
  return element
}

const console_ = n => n.http && h('a',
  {href: `${n.http_url ?? `${location.protocol}//${n.http}`}/ui/`}, n.http)

// elsewhere names the consoles of the other nodes when this one is gone.
function elsewhere(status) {
  const others = (status?.nodes ?? []).filter(n => n.http && n.http !== location.host && !silent(n))
  return others.length > 0 && [' Other nodes have this page too: ',
    others.map((n, i) => [i > 0 && ', ', console_(n)])].flat(2)
}

function draw(s) {
  const wrong = problems(s)
  return [
    h('p', {class: 'sum'},
      h('b', {}, s.tolerates ? `${plural(s.tolerates, 'more node')} may fail` :
        'No more node may fail'), ` · ${plural(s.shards, 'shard')}, each on ` +
      `${plural(s.replicas, 'node')} · `, h('span', {class: 'dim'}, 'cluster ', text(s.cluster))),
    wrong.length > 0 && h('ul', {class: 'problems'}, wrong.map(p => h('li', {},
      h('b', {}, text(p.text, '')), ' ', h('span', {}, text(p.advice, ''))))),
    h('table', {class: 'nodes'},
      h('thead', {}, h('tr', {}, ['Node', 'State', 'Shards it serves', 'Console', 'Build']
        .map(t => h('th', {}, t)))),
      h('tbody', {}, s.nodes.map(n => h('tr', {class: silent(n) ? 'bad' : ''},
        h('td', {}, text(n.addr || '(no address known)'), ' ', h('small', {}, n.id)),
        h('td', {class: 'state'}, silent(n) ? `${n.state}: does not answer` : n.state),
        h('td', {'data-name': 'serves '},
          h('meter', {min: 0, max: s.shards, value: n.owned, 'aria-label': 'Shards'}),
          ' ', n.owned),
        h('td', {}, silent(n) ? '' : console_(n) || '–'),
        h('td', {class: 'dim'}, text([n.version, n.build].filter(Boolean).join(' '), '')))))),
    s.moves?.length > 0 && [h('h2', {}, 'Moving'), h('table', {}, h('tbody', {},
      s.moves.slice(0, 50).map(m => h('tr', {}, h('td', {}, m.group), h('td', {}, m.step),
        h('td', {}, text(m.node)))))), s.moves.length > 50 && `and ${s.moves.length - 50} more`],
    s.quarantined?.length > 0 && [h('h2', {}, 'Quarantined objects'), h('table', {},
      h('tbody', {}, s.quarantined.map(q => h('tr', {}, h('td', {}, text(q.object)),
        h('td', {}, text(q.method)), h('td', {}, 'until ' + date(q.until))))))],
  ].flat().filter(Boolean)
}
