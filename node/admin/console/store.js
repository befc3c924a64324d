// The contents of a KV namespace, an R2 bucket or a queue. The page reads the records that
// actor/host/README.md describes, so looking does not wake the store and needs no right to call.
import {ask} from './api.js'
import {clip, date, h, later, note, objectLink, plural, size, text, visible, visibleLines}
  from './dom.js'
import {repeat, say} from './live.js'
import {patch} from './patch.js'
import {queueControls} from './queue.js'
import {kept, keptField} from './state.js'

/**
 * @typedef {(key: string) => Promise<any>} Read returns a record of the store, or undefined
 * @typedef {(limit: number) => Promise<string>} Content returns more than limit characters, or all
 * @typedef {object} View
 * @property {string} title
 * @property {string} prefix of the records that are rows
 * @property {string[]} columns the last one has the content
 * @property {(name: string, record: any) => string[] | null} listCells null hides the row
 * @property {(name: string, record: any, read: Read) => string | Content} content
 *   a function if it takes another request
 */

const pageRows = 100
const shortText = 300, longText = 20_000 // characters of a value before and after a click

const growth = 10 // of the limit with each further click
const partBytes = 1 << 20 // of a large value in a KV namespace

/**
 * Returns bytes as text if they are UTF-8.
 * @param {({$bytes: string} | undefined)[]} parts
 * @param {number} [limit] characters that are needed
 * @param {boolean} [isCut] the parts may end within a character
 */
function formatBytes(parts, limit = Infinity, isCut = false) {
  const binary = parts.map(part => atob(part?.$bytes ?? '')).join('')
  const bytes = new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i))
  try {
    return new TextDecoder('utf-8', {fatal: true}).decode(bytes, {stream: isCut})
  } catch {
    return 'binary: ' +
      Array.from(bytes.subarray(0, limit), b => b.toString(16).padStart(2, '0')).join(' ')
  }
}

/** @type {(read: Read, key: string) => Promise<any>} */
async function readExisting(read, key) {
  const record = await read(key)
  if (record === undefined) throw new Error('It was changed or deleted. Click Refresh.')
  return record
}

/** @type {(read: Read, head: {parts: string, size: number}) => Content} */
const readParts = (read, head) => async limit => {
  const parts = [], wanted = Math.min(head.size, 4 * (limit + 1)) // a character has up to 4 bytes
  for (let i = 0; i * partBytes < wanted; i++) {
    parts.push(await readExisting(read, `part/${head.parts}/${String(i).padStart(2, '0')}`))
  }
  return formatBytes(parts, limit, parts.length * partBytes < head.size)
}

/** @type {Record<string, View>} */
const views = {
  RingfenceKV: {
    title: 'KV namespace', prefix: 'key/', columns: ['Key', 'Size', 'Expires', 'Metadata', 'Value'],
    listCells: (name, r) => r.expiration && r.expiration * 1000 <= Date.now() ? null :
      [name, size(r.size), r.expiration ? date(r.expiration * 1000) : '', r.metadata ?? ''],
    content: (_, r, read) => r.parts ? readParts(read, r) : formatBytes([r.value]),
  },
  RingfenceR2: {
    title: 'R2 bucket', prefix: 'file/',
    columns: ['Key', 'Size', 'Uploaded', 'Type', 'Metadata', 'Content'],
    listCells: (name, r) => [name, size(r.size), date(r.uploaded), r.http?.contentType ?? '',
      r.custom?.length ? JSON.stringify(Object.fromEntries(r.custom)) : ''],
    content: (name, r, read) => r.blobs?.length ? '(download it with r2 object get)' :
      r.size ? async limit => formatBytes([await readExisting(read, 'body/' + name)], limit) : '',
  },
  RingfenceQueue: {
    title: 'Queue', prefix: 't/', columns: ['Sent', 'Due', 'Attempts', 'Size', 'Body'],
    listCells: (_, r) => [date(r.sent), date(r.due), `${r.attempts ?? 0}`, size(r.size)],
    content: (name, _, read) => async limit => {
      const m = await readExisting(read, 'm/' + name.split('/').at(-1))
      return m.text || (m.plain === undefined ? formatBytes([m.data], limit) :
        JSON.stringify(m.plain))
    },
  },
}

/** @type {View} */
const asideView = {...views.RingfenceQueue, title: 'Set aside in the queue', prefix: 'aside/',
  columns: ['Sent', 'ID', 'Attempts', 'Cause', 'Size', 'Body'],
  listCells: (_, r) => [date(r.sent), r.id, `${r.attempts}`, r.cause ?? '', size(r.size)]}

/**
 * contentCells returns the function that draws the last cell of a row.
 * @param {() => void} changed
 * @returns {(key: string, record: unknown, content: string | Content) => HTMLElement}
 */
function contentCells(changed) {
  const limits = kept('open values', /** @type {Record<string, number>} */ ({}))
  /** @type {Map<string, {of: string, whole?: string, error?: string}>} by the key of a row */
  const loaded = new Map()

  /** @type {(key: string, of: string, content: Content) => Promise<void>} */
  async function load(key, of, content) {
    const mine = {whole: loaded.get(key)?.whole, of}
    loaded.set(key, mine)
    Object.assign(mine,
      await content(limits.value[key]).then(whole => ({whole}), e => ({error: e.message})))
    changed()
  }

  return (key, record, content) => {
    const limit = limits.value[key], isKnown = typeof content === 'string'
    const of = JSON.stringify([record, limit])
    if (limit && !isKnown && loaded.get(key)?.of !== of) load(key, of, content)
    const {whole, error} = isKnown ? {whole: content, error: ''} : loaded.get(key) ?? {}

    const more = () => {
      if (error) loaded.delete(key)
      else limits.value = {...limits.value, [key]: limit ? growth * limit : longText}
      changed()
    }
    const hasMore = whole === undefined ? !limit : whole.length > (limit ?? shortText)
    return h('td', {class: 'content'},
      error ? text(error, 'bad') : whole === undefined ? limit && 'Loading…' :
        limit ? h('pre', {}, visibleLines(clip(whole, limit))) : text(clip(whole, shortText)),
      (hasMore || Boolean(error)) && h('button', {class: 'quiet', onclick: more},
        whole === undefined || error ? 'Show' : 'More'))
  }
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
  const queue = cls === 'RingfenceQueue' && queueControls(key, isAside, () => go([]))
  // The first records of the pages after the first, up to this one.
  const starts = kept('pages', /** @type {string[]} */ ([]))
  const trouble = note(), drawContent = contentCells(draw)
  const back = h('button', {hidden: true, onclick: () => go(starts.value.slice(0, -1))}, 'Back')
  const next = h('button', {hidden: true, id: 'next'}, 'Next')
  const searchSoon = later(150, () => go([]))
  const search = keptField('?prefix', h('input', {'aria-label': 'Keys that begin with',
    autocomplete: 'off', placeholder: 'Keys that begin with…', spellcheck: 'false',
    oninput: () => {
      starts.value = []
      searchSoon()
    }}))
  /** @type {{key: string, value: any}[]} */
  let entries = []
  let loads = 0

  /** @type {(range: object, operation?: string) => Promise<any>} */
  const list = (range, operation = 'storage') =>
    ask(operation, {object: `${cls}/${key}`, copy: true, ...range}, signal)
  /** @type {Read} */
  async function read(name) {
    const [first] = (await list({prefix: name, limit: 1}, 'storage-plain')).storage
    if (first?.key !== name) return undefined
    return first.value.type === 'v8' ? {...first.value, plain: first.plain?.data} : first.value
  }

  /** @param {{key: string, value: any}} entry */
  function drawRow({key, value}) {
    const name = key.slice(view.prefix.length), cells = view.listCells(name, value)
    return cells && h('tr', {'data-key': key},
      cells.map((c, i) => h('td', {'data-name': columns[i]}, c !== '' && text(c))),
      drawContent(key, value, view.content(name, value, read)),
      isAside && queue && queue.drawActions(value))
  }

  function draw() {
    patch(body, entries.map(drawRow))
  }

  async function load() {
    const mine = ++loads, pages = starts.value
    const [found, summary] = await Promise.all([
      list({prefix: view.prefix + search.value, from: pages.at(-1), limit: pageRows}),
      queue && queue.refresh(read)])
    const isEmpty = !found.storage.length && !(await list({limit: 1})).storage.length
    if (mine !== loads) return

    back.hidden = !pages.length
    next.hidden = !found.next
    next.onclick = () => go([...pages, found.next])
    entries = found.storage
    draw()
    say(said, (summary || `${plural(body.children.length, 'key')} on this page.`) +
      (isEmpty ? ' Nothing is stored under this name.' : '') +
      (found.copied ? ' The shard has no owner: its latest writes may be missing.' : ''))
  }

  /** @param {string[]} pages */
  async function go(pages) {
    starts.value = pages
    say(trouble, await load().then(() => '', e => visible(e.message)), true)
  }

  if (queue) repeat(2000, signal, trouble, load) // its consumer takes messages
  else go(starts.value)
  return h('section', {class: 'page store'},
    h('div', {class: 'head'}, h('h1', {}, view.title, ' ', text(key)),
      h('a', {href: objectLink(cls, key)}, 'State and events')),
    h('div', {class: 'bar'}, !queue && search,
      h('button', {onclick: () => go(starts.value)}, 'Refresh'), back, next,
      queue && queue.buttons),
    queue && queue.dialog,
    said, trouble,
    h('div', {class: 'sheet', tabindex: 0}, h('table', {class: 'cards'},
      h('thead', {}, h('tr', {}, columns.map(c => h('th', {scope: 'col'}, c)))), body)))
}
