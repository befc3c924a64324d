// The list of all queues: those that Workers bind, and those that have stored data.
import {ask} from './api.js'
import {h, note, plural, size, text} from './dom.js'
import {repeat, say} from './live.js'
import {patch} from './patch.js'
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
    /** @type {{objects: {key: string}[], cursor?: string}} */
    const found = await ask('objects', {class: cls, cursor, copy: true}, signal).catch(e => {
      if (e.status === 403) return {objects: []} // a deployer sees only those of its Workers
      throw e
    })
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
  return h('tr', {'data-key': name},
    h('td', {}, h('a', {href: linkToContents(cls, name)}, text(name))),
    [notes.paused ? 'paused' : consumer ? 'active' : 'no consumer', `${head.count ?? 0}`,
      size(head.bytes ?? 0), `${notes.aside ?? 0}`, text(consumer, '')]
      .map((c, i) => h('td', {'data-name': columns[i + 1]}, c)))
}

/**
 * @param {string[]} _path
 * @param {URLSearchParams} _query
 * @param {AbortSignal} signal
 */
export function page(_path, _query, signal) {
  const trouble = note(), said = note(), body = h('tbody')
  repeat(5000, signal, trouble, async () => {
    const all = await findQueues(signal), rows = []
    for (const name of [...all.keys()].sort()) {
      rows.push(await drawRow(name, all.get(name) ?? '', signal))
    }
    patch(body, rows)
    say(said, plural(rows.length, 'queue') + '.')
  })
  return h('section', {class: 'page store queues'}, h('h1', {}, 'Queues'), trouble, said,
    h('div', {class: 'sheet', tabindex: 0}, h('table', {class: 'cards'},
      h('thead', {}, h('tr', {}, columns.map(c => h('th', {scope: 'col'}, c)))), body)))
}
