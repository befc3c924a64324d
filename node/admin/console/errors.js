// The errors of a Worker in the last day, in groups.
import {ask} from './api.js'
import {clip, clock, date, h, later, note, objectLink, plural, text, visible, visibleLines}
  from './dom.js'
import {addressOf, silenceText} from './listing.js'
import {redraw, repeat, say} from './live.js'
import {patch} from './patch.js'
import {kept, keptField, keptOpen} from './state.js'
import {formatCount} from './traffic.js'

/**
 * @typedef {{at: string, class: string, key: string, kind: string, method: string, node: string,
 *   error: string | null, logs: {at: string, level: string, msg: string}[] | null, host?: string,
 *   token: number, status?: number, gateway?: string, trace_id?: string}} Event of the tail
 */
/**
 * @typedef {{id: string, worker: string, message: string, stack: string, count: number,
 *   first: string, last: string, latest: Event}} Group
 */

const few = 8 // groups that are shown at first, so that the versions stay in reach
const listed = 300 // characters of a message in the list

/** @param {Group} g */
const isOfObject = g => g.latest.class !== g.worker || Boolean(g.latest.token)

/** @param {Group} g */
function whereText(g) {
  const r = g.latest
  if (isOfObject(g)) return `${r.class}/${r.key} ${r.method || r.kind}`
  if (!r.host && r.kind !== 'request') return `${r.method || r.kind} ${r.key}`
  return `${r.method} ${r.host ?? ''}/${r.key}` + (r.status ? ` → ${r.status}` : '')
}

/** @type {(worker: string, search: string) => string} */
const tailLink = (worker, search) =>
  '#/tail?' + new URLSearchParams({object: worker, since: '1d', ...search && {search}})

/**
 * lineText leaves out the frames, which stand above the log.
 * @param {{msg: string, attrs?: object}} line
 */
const lineText = ({msg, attrs}) => [msg.replace(/\n {4}at .*/g, '').replace(/\n */g, ' '),
  ...Object.entries(attrs ?? {}).map(([name, value]) => `${name}=${value}`)].join(' ')

/** @param {Group} g */
const drawSummary = g => [
  h('span', {class: 'count', title: plural(g.count, 'time')}, formatCount(g.count), ' ×'),
  h('span', {class: 'message'}, text(clip(g.message, listed))),
  h('time', {class: 'dim', datetime: g.last}, date(g.last)),
  h('small', {class: 'where'}, text(clip(whereText(g), listed), ''))]

/** @param {Group} g */
function drawDetails(g) {
  const r = g.latest, logs = r.logs ?? []
  const [start] = g.message.split('\n')
  const isSearchable = [r.error, ...logs.map(l => l.msg)].some(s => s?.includes(start))
  /** @type {[string, unknown][]} */
  const facts = [
    ['Count', plural(g.count, 'time')],
    ['First', date(g.first)],
    ['Latest', isOfObject(g) ? h('a', {href: objectLink(r.class, r.key)}, text(whereText(g))) :
      text(whereText(g))],
    ['Ran on', text(r.gateway ? `gateway ${r.gateway}` : `node ${addressOf(r.node)}`, '')],
    ['Trace', r.trace_id && text(r.trace_id)],
  ]
  return h('div', {},
    h('pre', {class: 'stack', tabindex: 0, role: 'group', 'aria-label': 'Message and stack'},
      visibleLines(g.stack.includes(g.message) ? g.stack : `${g.message}\n${g.stack}`.trimEnd())),
    h('dl', {class: 'facts'},
      facts.map(([name, value]) => value ? [h('dt', {}, name), h('dd', {}, value)] : null)),
    logs.length > 0 && h('ol', {class: 'logs', tabindex: 0, 'aria-label': 'Log of the latest'},
      logs.map(l => h('li', {class: l.level}, h('time', {class: 'dim'}, clock(l.at)), ' ',
        visible(l.level), ' ', h('bdi', {}, visibleLines(clip(lineText(l), 6000)))))),
    h('p', {}, h('a', {href: tailLink(g.worker, isSearchable ? start.slice(0, 100) : '')},
      'Find it in the tail')))
}

/**
 * @param {string} worker
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
export function errorsOf(worker, signal) {
  const field = keptField('?search', h('input', {type: 'search', 'aria-label': 'Search the errors',
    placeholder: 'Search messages, paths and logs', autocomplete: 'off', spellcheck: 'false',
    oninput: () => {
      search = field.value.trim()
      tail.href = tailLink(worker, search)
      startSoon()
    }}))
  let search = field.value.trim()
  const all = kept('all errors', false)
  const trouble = note(), found = note(), gaps = note(), list = h('div', {class: 'groups'})
  const tail = h('a', {class: 'to-tail', href: tailLink(worker, search)}, 'Open the tail')
  const more = h('button', {hidden: true, onclick: () => {
    all.value = true
    draw(false)
    list.children[few]?.querySelector('summary').focus()
  }})
  found.classList.add('found', 'dim')
  gaps.classList.add('system')
  /** @type {Group[]} */
  let groups = []
  /** @type {Map<string, HTMLDetailsElement>} by ID, in the order of the list */
  let rows = new Map()
  let searched = search, asking = new AbortController()

  /** @param {Group} g */
  function update(g) {
    const row = rows.get(g.id) ?? h('details',
      {class: 'group', 'data-key': g.id, ...keptOpen('error ' + g.id)},
      h('summary', {}), h('div', {}))
    redraw(row.firstChild, [g.count, g.last], () => drawSummary(g))
    // What is open stays as it is: somebody may be copying the stack.
    row.ontoggle = () => row.open && row.lastChild.replaceWith(drawDetails(g))
    return row
  }

  /** @param {boolean} keepOrder */
  function draw(keepOrder) {
    const next = new Map(keepOrder ? rows : [])
    groups.forEach((g, i) => {
      if (next.has(g.id) || all.value || i < few) next.set(g.id, update(g))
    })
    rows = next
    patch(list, [...rows.values()])
    more.hidden = groups.every(g => rows.has(g.id))
    patch(more, `Show all ${groups.length}`)
  }

  async function refresh() {
    const wanted = search
    /** @type {{groups: Group[], more?: boolean, silent: string[], note?: string}} */
    const response = await ask('errors', {worker, since: '24h', search: wanted}, asking.signal)
    groups = response.groups
    // Rows do not move while somebody reads them.
    const isRead = list.querySelector('[open], :focus, :hover') ||
      list.contains(getSelection()?.anchorNode)
    draw(wanted === searched && Boolean(isRead))
    searched = wanted
    const total = groups.reduce((n, g) => n + g.count, 0)
    say(found, !groups.length ? `No errors ${wanted ? 'match' : 'in the last 24 hours'}.` :
      response.more ? `These are only ${groups.length} of the groups. Search for the others.` :
        `${plural(total, 'error')} in ${plural(groups.length, 'group')}, the most recent first.`)
    say(gaps, [silenceText('errors', response.silent), response.note].filter(Boolean).join(' '))
  }

  function start() {
    asking.abort()
    const own = asking = new AbortController()
    if (signal.aborted) return
    repeat(10_000, own.signal, trouble, refresh)
  }
  signal.addEventListener('abort', () => asking.abort())
  const startSoon = later(300, start)
  start()
  return h('section', {class: 'errors'},
    h('div', {class: 'head'}, h('h2', {}, 'Errors'), field, tail), trouble, gaps, found, list, more)
}
