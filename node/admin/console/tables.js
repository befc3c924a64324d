import {ask} from './api.js'
import {clip, h, note, tell, text, visible} from './dom.js'
import {redraw, say} from './live.js'
import {kept} from './state.js'

const most = 50 // rows shown at once
const long = 300 // characters of a value

// tables shows the tables of the SQL database of an object or a facet, a page of rows at a time.
export function tables(object, signal, facet) {
  const table = kept('?table', '')
  const starts = kept('table pages', [0]) // of the pages before, and of this one
  const said = note()
  const names = h('select', {'aria-label': 'Table', onchange: e => {
    table.value = e.target.value
    go([0])
  }})
  const head = h('thead'), body = h('tbody')
  const back = h('button', {hidden: true, onclick: () => go(starts.value.slice(0, -1))}, 'Back')
  const next = h('button', {hidden: true}, 'Next')
  const element = h('div', {class: 'tables', hidden: true},
    h('div', {class: 'head'}, h('h2', {}, 'Tables'), names), said,
    h('div', {class: 'sheet'}, h('table', {}, head, body)), h('div', {class: 'bar'}, back, next))

  async function load(exists) {
    element.hidden = !exists
    if (!exists) return
    const pages = starts.value
    let now
    try {
      const question =
        {object, facet, table: table.value, offset: pages.at(-1), limit: most, copy: true}
      now = await ask('tables', question, signal)
    } catch (e) {
      if (e.status === 400 && pages === starts.value) { // the table may have been dropped
        table.value = ''
        starts.value = [0]
      }
      throw e
    }
    if (pages !== starts.value) return // the user has moved on

    next.hidden = !now.more
    back.hidden = pages.length === 1
    next.onclick = () => go([...pages, pages.at(-1) + now.rows.length])
    redraw(names, now.tables, () => now.tables.map(name =>
      h('option', {value: name, 'data-key': name}, visible(name))))
    if (names.value !== now.table) names.value = now.table
    names.hidden = !now.tables.length
    say(said, !now.tables.length ? 'There are no tables.' :
      !now.rows.length ? 'There are no rows.' :
        now.cut ? 'Long values are truncated. The sql command shows them in full.' : '')
    redraw(head, now.columns, () => h('tr', {},
      now.columns.map(c => h('th', {scope: 'col'}, text(clip(c, long))))))
    redraw(body, now.rows, () => now.rows.map(row =>
      h('tr', {'data-key': clip(JSON.stringify(row[0]), long)}, row.map(cell))))
  }
  const go = pages => {
    starts.value = pages
    load(true).catch(e => signal.aborted || tell(said, e.message, true))
  }
  return {load, element}
}

export const cell = v => h('td', {}, v === null ? h('small', {}, 'NULL') :
  text(clip(typeof v === 'string' ? v : JSON.stringify(v), long)))
