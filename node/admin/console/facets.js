// The list of an object's facets, and the page of one facet.
import {ask} from './api.js'
import {clip, h, note, objectLink, plural, size, tell, text, visible} from './dom.js'
import {redraw, repeat} from './live.js'
import {sqlBox} from './sql.js'
import {kept} from './state.js'
import {storage} from './storage.js'
import {tables} from './tables.js'

/**
 * @typedef {object} Facet
 * @property {unknown[]} path a name that is not UTF-8 is tagged, as in an export
 * @property {number} keys
 * @property {number} bytes
 * @property {boolean} [partial]
 * @property {number} [database]
 */

/** @type {(cls: string, key: string, path: string[]) => string} */
const facetLink = (cls, key, path) =>
  `${objectLink(cls, key)}?${new URLSearchParams(path.map(name => ['facet', name]))}`

/** @param {unknown} name */
const nameText = name =>
  text(clip(typeof name === 'string' && name ? name : JSON.stringify(name), 300))

/** @param {Omit<Facet, 'path'>} f */
export const storedText = f =>
  `${f.partial ? 'at least ' : ''}${plural(f.keys, 'key')}, ${size(f.bytes)}`

/**
 * facetList shows the facets of an inspection, a page at a time. The inspection must be asked for
 * with the fields of question.
 * @param {string} cls
 * @param {string} key
 * @param {() => void} refresh asks for another inspection
 */
export function facetList(cls, key, refresh) {
  const cursors = kept('facet pages', /** @type {string[]} */ ([]))
  const body = h('tbody')
  const back = h('button', {hidden: true, onclick: () => go(cursors.value.slice(0, -1))}, 'Back')
  const next = h('button', {hidden: true}, 'Next')
  const element = h('div', {class: 'facets', hidden: true}, h('h2', {}, 'Facets'),
    h('div', {class: 'stored'}, h('table', {},
      h('thead', {}, h('tr', {},
        ['Name', 'Stored', 'Database'].map(name => h('th', {scope: 'col'}, name)))), body)),
    h('div', {class: 'bar'}, back, next))

  /** @param {string[]} pages */
  function go(pages) {
    cursors.value = pages
    refresh()
  }

  /** @param {Facet} f */
  function drawRow(f) {
    const names = f.path.map((name, i) => [i > 0 && ' › ', nameText(name)])
    const path = f.path.filter(name => typeof name === 'string')
    return h('tr', {'data-key': JSON.stringify(f.path)},
      h('td', {}, path.length < f.path.length ? names :
        h('a', {href: facetLink(cls, key, path)}, names)),
      h('td', {}, storedText(f)), h('td', {}, f.database ? size(f.database) : 'none'))
  }

  /**
   * @param {{facet_cursor?: string}} asked
   * @param {{facets?: Facet[], facet_cursor?: string}} inspection
   */
  function show(asked, {facets = [], facet_cursor: cursor}) {
    const pages = cursors.value
    if (asked.facet_cursor !== pages.at(-1)) return // the user has moved on

    element.hidden = !facets.length && !pages.length
    back.hidden = !pages.length
    next.hidden = !cursor
    next.onclick = () => go([...pages, cursor ?? ''])
    redraw(body, facets, () => facets.map(drawRow))
  }
  return {element, show, question: () => ({facet_cursor: cursors.value.at(-1)})}
}

/**
 * facetPage shows what one facet stores. Its events are among those of its object.
 * @param {string} cls
 * @param {string} key
 * @param {string[]} facet
 * @param {AbortSignal} signal
 */
export function facetPage(cls, key, facet, signal) {
  const object = `${cls}/${key}`
  const said = note(), facts = h('dl', {class: 'facts'})
  const list = facetList(cls, key,
    () => refresh().catch(e => signal.aborted || tell(said, visible(e.message), true)))
  const stored = storage(object, signal, facet)
  const database = tables(object, signal, facet)
  const sql = sqlBox(object, signal, facet)

  async function refresh() {
    const asked = list.question()
    const i = await ask('inspect', {object, facet, ...asked, copy: true}, signal)
    const rows = [['Stored', storedText(i)], ['Database', i.database ? size(i.database) : 'none']]
    redraw(facts, rows, () => rows.map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]))
    list.show(asked, i)
    sql.show(i)
    await stored.load()
    await database.load(i.database > 0)
  }
  repeat(5000, signal, said, refresh)

  const parents = facet.slice(0, -1).map((name, i) =>
    [h('a', {href: facetLink(cls, key, facet.slice(0, i + 1))}, nameText(name)), ' › '])
  return h('section', {class: 'page'},
    h('div', {class: 'head'}, h('h1', {},
      h('a', {href: '#/objects/' + encodeURIComponent(cls)}, visible(cls)), ' / ',
      h('a', {href: objectLink(cls, key)}, text(key)), ' › ', parents, nameText(facet.at(-1)))),
    said, h('h2', {}, 'Facet'), facts, list.element, stored.element, sql.element, database.element)
}
