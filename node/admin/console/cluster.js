import {cluster, silent, watch} from './health.js'
import {failingTable} from './failing.js'
import {drawFindings, isUpdate} from './findings.js'
import {holdView} from './hold.js'
import {drawRebalancing} from './rebalancing.js'
import {serversView} from './servers.js'
import {h, plural, text} from './dom.js'
import {patch} from './patch.js'

// page shows the nodes, and what is wrong.
export function page(_, __, signal) {
  const above = h('div', {class: 'cluster'}), below = h('div', {class: 'cluster'})
  const hold = holdView('', () => {}, signal)
  const details = h('div', {class: 'cluster'}, failingTable(signal), serversView(signal))
  watch(() => {
    const {status, error} = cluster
    hold.show(Boolean(status?.held && !error))
    details.hidden = Boolean(error)
    patch(above, error ? h('p', {class: 'note bad', role: 'alert'},
      `The cluster's health is not known: ${error.message}.`, elsewhere(status)) :
      status ? drawHealth(status) : h('p', {class: 'dim'}, 'Asking the nodes…'))
    patch(below, status && drawNodes(status, !error))
  }, signal)
  return h('section', {class: 'page'}, h('h1', {}, 'Cluster'), above, hold.element, below, details)
}

const isLoopback = host => /^(localhost|127\.[\d.]+|\[::1\])(:\d+)?$/.test(host)

// A browser on another machine would look for such a console on its own.
const isInReach = n => n.http && (!isLoopback(n.http) || isLoopback(location.host))

const console_ = n => n.http && (isInReach(n) ?
  h('a', {href: `${n.http_url ?? `${location.protocol}//${n.http}`}/ui/`}, n.http) :
  h('span', {class: 'dim'}, 'only on its server'))

// elsewhere names the consoles of the other nodes when this one is gone.
function elsewhere(status) {
  const others = (status?.nodes ?? [])
    .filter(n => isInReach(n) && n.http !== location.host && !silent(n))
  return others.length > 0 && [' Other nodes have this page too: ',
    others.map((n, i) => [i > 0 && ', ', console_(n)])].flat(2)
}

function backupLine(b) {
  const age = plural(Math.round(b.age_seconds), 'second')
  return `Backup in ${b.url}: ` +
    (b.newest ? `the newest restore point is ${age} old.` :
      `no restore point is known after ${age}.`)
}

function drawHealth(s) {
  const {findings, unchecked, checked} = cluster
  return [
    h('p', {class: 'sum'},
      h('b', {}, s.tolerates ? `${plural(s.tolerates, 'more node')} may fail` :
        'No more node may fail'),
      s.nodes.some(n => n.zone) &&
        ` · ${s.tolerates_zones ? plural(s.tolerates_zones, 'zone') : 'no zone'} may fail`,
      ` · ${plural(s.shards, 'shard')}, each on ` +
      `${plural(Math.min(s.replicas, s.nodes.length), 'node')} · `,
      h('span', {class: 'dim'}, 'cluster ', text(s.cluster))),
    s.backup && h('p', {class: 'backup dim'}, backupLine(s.backup)),
    s.rebalancing && drawRebalancing(s.rebalancing),
    unchecked && h('p', {class: 'note bad'}, `Cannot check the cluster: ${unchecked}.`),
    checked !== '' && h('p', {class: 'dim'}, `Checked: ${checked}.`),
    drawFindings(findings ?? []),
  ]
}

// drawNodes shows only the addresses of a status that is not current.
function drawNodes(s, isCurrent) {
  const old = cluster.findings?.find(isUpdate)?.nodes ?? []
  return [
    h('table', {class: 'nodes'},
      h('thead', {}, h('tr', {}, ['Node', 'State', 'Shards it serves', 'Console', 'Build']
        .map(t => h('th', {}, t)))),
      h('tbody', {}, s.nodes.map(n => h('tr',
        {'data-key': n.id, class: !isCurrent ? 'dim' : silent(n) ? 'bad' : ''},
        h('td', {}, text(n.addr || '(no address known)'), ' ', h('small', {}, n.id),
          n.zone && [' ', h('small', {}, 'zone ', text(n.zone))]),
        h('td', {class: 'state'},
          !isCurrent ? 'not known' : silent(n) ? `${n.state}: does not answer` : n.state),
        !isCurrent ? h('td', {}) : h('td', {'data-name': 'serves '},
          h('meter', {min: 0, max: s.shards, value: n.owned, 'aria-label': 'Shards'}),
          ' ', n.owned),
        h('td', {}, silent(n) ? '' : console_(n) || '–'),
        h('td', {class: 'dim'}, text([n.version, n.build].filter(Boolean).join(' '), ''),
          old.includes(n.id) && [' ', h('span', {class: 'badge own'}, 'older program')]))))),
    isCurrent && s.moves?.length > 0 && [h('h2', {}, 'Moving'), h('table', {}, h('tbody', {},
      s.moves.slice(0, 50).map(m => h('tr', {}, h('td', {}, m.group), h('td', {}, m.step),
        h('td', {}, text(m.node)))))), s.moves.length > 50 && `and ${s.moves.length - 50} more`],
  ]
}
