// The list of all queues: those that Workers bind, and those that have stored data.
import {ask} from './api.js'
import {h, note, plural, size, tell, text, visible} from './dom.js'
import {linkToContents} from './stores.js'

const cls = 'RingfenceQueue'
const columns = ['Queue', 'Delivery', 'Waiting', 'Size', 'Set aside', 'Consumer']

/**
 * Returns the consumer of each queue, or '' if it has none.
 * @param {AbortSignal} signal
 */
async function findQueues(signal) {
  /** @type {Map<string, string>} */
  const all = new Map()
  let cursor
  do {
    const found = await ask('objects', {class: cls, cursor, copy: true}, signal)
    for (const {key} of found.objects) all.set(key, '')
    cursor = found.cursor
  } while (cursor)
  for (const w of (await ask('worker-list', {}, signal)).workers) {
    for (const s of w.stores ?? []) {
      if (s.class === cls) all.set(s.key, s.kind === 'consumers' ? w.name : all.get(s.key) ?? '')
    }
  }
  return all
}

/** @type {(name: string, consumer: string, signal: AbortSignal) => Promise<HTMLElement>} */
async function drawRow(name, consumer, signal) {
  /** @type {{storage: {key: string, value: any}[]}} */
  const {storage} = await ask('storage', {object: `${cls}/${name}`, prefix: 'head', copy: true},
    signal)
  const [head, notes] = ['head', 'head/notes'].map(k => storage.find(e => e.key === k)?.value ?? {})
  return h('tr', {}, h('td', {}, h('a', {href: linkToContents(cls, name)}, text(name))),
    [notes.paused ? 'paused' : consumer ? 'active' : 'no consumer', `${head.count ?? 0}`,
      size(head.bytes ?? 0), `${notes.aside ?? 0}`, text(consumer, '')].map(c => h('td', {}, c)))
}

/**
 * @param {string[]} _path
 * @param {URLSearchParams} _query
 * @param {AbortSignal} signal
 */
export function page(_path, _query, signal) {
  const said = note(), body = h('tbody')

  async function load() {
    try {
      const all = await findQueues(signal), rows = []
      for (const name of [...all.keys()].sort()) {
        rows.push(await drawRow(name, all.get(name) ?? '', signal))
      }
      body.replaceChildren(...rows)
      tell(said, plural(rows.length, 'queue') + '.')
    } catch (e) {
      if (!signal.aborted) tell(said, visible(/** @type {Error} */ (e).message), true)
    }
  }

  load()
  return h('section', {class: 'page store queues'}, h('h1', {}, 'Queues'),
    h('div', {class: 'bar'}, h('button', {onclick: load}, 'Refresh')), said,
    h('div', {class: 'sheet', tabindex: 0}, h('table', {},
      h('thead', {}, h('tr', {}, columns.map(c => h('th', {scope: 'col'}, c)))), body)))
}
