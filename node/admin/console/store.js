// The contents of a KV namespace, an R2 bucket or a queue. The page reads the records that
// actor/host/README.md describes, so looking does not wake the store and needs no right to call.
import {ask} from './api.js'
import {clip, date, h, later, note, objectLink, plural, size, tell, text, visible} from './dom.js'
import {queueControls} from './queue.js'

/**
 * @typedef {(key: string) => Promise<any>} Read returns a record of the store, or undefined
 * @typedef {object} View
 * @property {string} title
 * @property {string} prefix of the records that are rows
 * @property {string[]} columns the last one has the content
 * @property {(name: string, record: any) => string[] | null} listCells null hides the row
 * @property {(name: string, record: any, read: Read) => string | (() => Promise<string>)} content
 *   a function if it takes another request
 */

const pageRows = 100
const shortText = 300, longText = 20_000 // characters of a value before and after a click

/** Returns bytes as text if they are UTF-8. @param {{$bytes: string}} [value] */
function formatBytes(value) {
  const bytes = Uint8Array.from(atob(value?.$bytes ?? ''), c => c.charCodeAt(0))
  try { // a part of a large value may end within a character
    return new TextDecoder('utf-8', {fatal: true}).decode(bytes, {stream: bytes.length > longText})
  } catch {
    return 'binary: ' +
      clip(Array.from(bytes.subarray(0, 65), b => b.toString(16).padStart(2, '0')).join(' '), 192)
  }
}

/** @param {Read} read @param {string} key @param {(record: any) => string} format */
const readOnClick = (read, key, format = formatBytes) => async () => {
  const record = await read(key)
  if (record === undefined) throw new Error('It was changed or deleted. Click Refresh.')
  return format(record)
}

/** @type {Record<string, View>} */
const views = {
  RingfenceKV: {
    title: 'KV namespace', prefix: 'key/', columns: ['Key', 'Size', 'Expires', 'Metadata', 'Value'],
    listCells: (name, r) => r.expiration && r.expiration * 1000 <= Date.now() ? null :
      [name, size(r.size), r.expiration ? date(r.expiration * 1000) : '', r.metadata ?? ''],
    content: (_, r, read) =>
      r.parts ? readOnClick(read, `part/${r.parts}/00`) : formatBytes(r.value),
  },
  RingfenceR2: {
    title: 'R2 bucket', prefix: 'file/',
    columns: ['Key', 'Size', 'Uploaded', 'Type', 'Metadata', 'Content'],
    listCells: (name, r) => [name, size(r.size), date(r.uploaded), r.http?.contentType ?? '',
      r.custom?.length ? JSON.stringify(Object.fromEntries(r.custom)) : ''],
    content: (name, r, read) => r.blobs?.length ? '(download it with r2 object get)' :
      r.size ? readOnClick(read, 'body/' + name) : '',
  },
  RingfenceQueue: {
    title: 'Queue', prefix: 't/', columns: ['Sent', 'Due', 'Attempts', 'Size', 'Body'],
    listCells: (_, r) => [date(r.sent), date(r.due), `${r.attempts ?? 0}`, size(r.size)],
    content: (name, _, read) =>
      readOnClick(read, 'm/' + name.split('/').at(-1), m => m.text || formatBytes(m.data)),
  },
}

/** @type {View} */
const asideView = {...views.RingfenceQueue, title: 'Set aside in the queue', prefix: 'aside/',
  columns: ['Sent', 'ID', 'Attempts', 'Cause', 'Size', 'Body'],
  listCells: (_, r) => [date(r.sent), r.id, `${r.attempts}`, r.cause ?? '', size(r.size)]}

/** @param {ReturnType<View['content']>} content */
function drawContent(content) {
  const known = typeof content === 'string'
  const cell = h('td', {}, known && text(clip(content, shortText)))
  async function show() {
    try {
      const whole = clip(known ? content : await content(), longText)
      cell.replaceChildren(h('pre', {}, whole.split('\n').map(visible).join('\n')))
    } catch (e) {
      cell.replaceChildren(text(/** @type {Error} */ (e).message, 'bad'))
    }
  }
  if (!known || content.length > shortText) {
    cell.append(h('button', {class: 'quiet', onclick: show}, known ? 'More' : 'Show'))
  }
  return cell
}

/**
 * @param {string[]} path the store's class and key
 * @param {URLSearchParams} query with aside, a queue shows the messages that are set aside
 * @param {AbortSignal} signal
 */
export function page([cls, key], query, signal) {
  if (!Object.hasOwn(views, cls) || !key) return h('p', {class: 'page'}, 'There is no such store.')
  const isAside = cls === 'RingfenceQueue' && query.has('aside')
  const view = isAside ? asideView : views[cls], said = note(), body = h('tbody')
  const columns = isAside ? [...view.columns, 'Actions'] : view.columns
  const queue = cls === 'RingfenceQueue' && queueControls(key, isAside, () => load([undefined]))
  /** The first record of each page up to this one. @type {(string | undefined)[]} */
  let starts = [undefined]
  let loads = 0
  const back = h('button', {hidden: true, onclick: () => load(starts.slice(0, -1))}, 'Back')
  const next = h('button', {hidden: true, id: 'next'}, 'Next')
  const search = h('input', {'aria-label': 'Keys that begin with', autocomplete: 'off',
    placeholder: 'Keys that begin with…', spellcheck: 'false',
    oninput: later(150, () => load([undefined]))})

  /** @param {object} range */
  const list = range => ask('storage', {object: `${cls}/${key}`, copy: true, ...range}, signal)
  /** @type {Read} */
  async function read(name) {
    const [first] = (await list({prefix: name, limit: 1})).storage
    return first?.key === name ? first.value : undefined
  }

  /** @param {{key: string, value: any}} entry */
  function drawRow({key, value}) {
    const name = key.slice(view.prefix.length), cells = view.listCells(name, value)
    return cells && h('tr', {}, cells.map(c => h('td', {}, text(c))),
      drawContent(view.content(name, value, read)), isAside && queue && queue.drawActions(value))
  }

  /** @param {typeof starts} pages */
  async function load(pages) {
    const mine = ++loads
    try {
      const [found, summary] = await Promise.all([
        list({prefix: view.prefix + search.value, from: pages.at(-1), limit: pageRows}),
        queue && queue.refresh(read)])
      if (mine !== loads) return
      starts = pages
      back.hidden = pages.length === 1
      next.hidden = !found.next
      next.onclick = () => load([...pages, found.next])
      body.replaceChildren(...found.storage.map(drawRow).filter(Boolean))
      tell(said, (summary || `${plural(body.children.length, 'key')} on this page.`) +
        (found.copied ? ' The shard has no owner: its latest writes may be missing.' : ''))
    } catch (e) {
      if (!signal.aborted) tell(said, visible(/** @type {Error} */ (e).message), true)
    }
  }

  load(starts)
  return h('section', {class: 'page store'},
    h('div', {class: 'head'}, h('h1', {}, view.title, ' ', text(key)),
      h('a', {href: objectLink(cls, key)}, 'State and events')),
    h('div', {class: 'bar'}, !queue && search,
      h('button', {onclick: () => load(starts)}, 'Refresh'), back, next,
      queue && queue.buttons),
    queue && queue.dialog,
    said,
    h('div', {class: 'sheet', tabindex: 0}, h('table', {},
      h('thead', {}, h('tr', {}, columns.map(c => h('th', {scope: 'col'}, c)))), body)))
}
