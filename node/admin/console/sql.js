// The box for read-only SQL on the page of an object.
import {ask} from './api.js'
import {clip, clock, h, note, plural, tell, text, visible} from './dom.js'
import {kept, keptField} from './state.js'
import {cell} from './tables.js'

/**
 * @typedef {object} Rows
 * @property {string[]} columns
 * @property {unknown[][]} rows
 * @property {boolean} [more]
 * @property {boolean} [cut]
 * @property {boolean} [copied]
 */

const cells = 20_000 // more would freeze the page for seconds

/**
 * sqlBox returns the box. It is hidden until show says that the object has a database.
 * @param {string} object Class/key
 * @param {AbortSignal} signal
 * @param {string[]} [facet] the path of one of its facets
 */
export function sqlBox(object, signal, facet) {
  let copy = false
  const said = note()
  const result = h('div', {class: 'sheet', tabindex: 0, hidden: true})
  const button = h('button', {}, 'Run')
  const query = keptField('sql', h('textarea', {rows: 2, spellcheck: 'false',
    'aria-label': 'SQL query', placeholder: 'SELECT name, sql FROM sqlite_schema',
    onkeydown: (/** @type {KeyboardEvent} */ e) => {
      if (e.key === 'Enter' && (e.ctrlKey || e.metaKey)) button.click()
    }}))
  const last = kept('sql result',
    /** @type {{words: string, columns: string[], rows: unknown[][]} | null} */ (null))
  const error = kept('sql error', '')

  function draw() {
    tell(said, error.value, true)
    if (!last.value) return
    const {words, columns, rows} = last.value
    tell(said, words)
    result.replaceChildren(h('table', {},
      h('thead', {}, h('tr', {}, columns.map(c => h('th', {scope: 'col'}, text(clip(c, 300)))))),
      h('tbody', {}, rows.map(row => h('tr', {}, row.map(cell))))))
    result.hidden = false
  }
  draw()

  /** @param {Event} e */
  async function run(e) {
    e.preventDefault()
    result.hidden = button.disabled = true
    last.value = null
    error.value = ''
    tell(said, 'Running…')
    try {
      const began = performance.now()
      /** @type {Rows} */
      const found = await ask('sql',
        {object, facet, query: query.value || query.placeholder, copy}, signal)
      const rows = found.rows.slice(0, Math.ceil(cells / found.columns.length))
      const more = found.more || rows.length < found.rows.length
      const words = [
        `${plural(rows.length, 'row')} in ${Math.round(performance.now() - began)} ms,`,
        `at ${clock(Date.now()).slice(0, 8)}.`,
        more && 'Further rows are left out: use LIMIT and OFFSET, or the sql command.',
        found.cut && 'Long values are truncated. The sql command shows them in full.',
        found.copied && 'The shard has no owner: its latest writes may be missing.',
      ].filter(Boolean).join(' ')
      last.value = {words, columns: found.columns, rows}
      draw()
    } catch (e) {
      const {message} = /** @type {Error} */ (e)
      const lead = message.startsWith('cannot ') ? '' : 'cannot run the query on the owner: '
      if (signal.aborted) return
      error.value = lead + visible(clip(message, 1000))
      draw()
    } finally {
      button.disabled = false
    }
  }

  const element = h('form', {class: 'sql', hidden: true, onsubmit: run},
    h('h2', {}, 'SQL ', h('small', {}, 'read-only, does not wake the object; Ctrl+Enter runs')),
    h('div', {class: 'item'}, query, button), said, result)
  /**
   * A copy is read only if the shard has no owner. Otherwise a slow query would run on all copies,
   * and a stale one might answer first.
   * @param {{database?: number, owner: unknown}} inspection
   */
  const show = ({database, owner}) => {
    element.hidden = !database
    copy = !owner
  }
  return {element, show}
}
