import {ask} from './api.js'
import {clip, h, note, tell, text, visible} from './dom.js'

const most = 50 // rows shown at once
const long = 300 // characters of a value

// tables shows the tables of an object's SQL database, a page of rows at a time.
export function tables(object, signal) {
  let table = '', shown
  let starts = [0] // of the pages before, and of this one
  const said = note()
  const names = h('select', {'aria-label': 'Table', onchange: e => go(() => {
    table = e.target.value
    starts = [0]
  })})
  const head = h('thead'), body = h('tbody')
  const back = h('button', {onclick: () => go(() => starts.pop())}, 'Back')
  const next = h('button', {}, 'Next')
  const element = h('div', {class: 'tables', hidden: true},
    h('div', {class: 'head'}, h('h2', {}, 'Tables'), names), said,
    h('div', {class: 'sheet'}, h('table', {}, head, body)), h('div', {class: 'bar'}, back, next))

  async function load(exists) {
    element.hidden = !exists
    if (!exists) return
    let now
    try {
      const question = {object, table, offset: starts.at(-1), limit: most, copy: true}
      now = await ask('tables', question, signal)
    } catch (e) {
      table = '' // it may have been dropped
      starts = [0]
      throw e
    }
    next.hidden = !now.more
    back.hidden = starts.length === 1
    next.onclick = () => go(() => starts.push(starts.at(-1) + now.rows.length))
    const all = JSON.stringify(now)
    if (all === shown) return // what somebody has marked stays marked
    shown = all
    names.replaceChildren(...now.tables.map(name =>
      h('option', {value: name, selected: name === now.table}, visible(name))))
    names.hidden = !now.tables.length
    tell(said, !now.tables.length ? 'There are no tables.' :
      !now.rows.length ? 'There are no rows.' :
        now.cut ? 'Long values are truncated. The sql command shows them in full.' : '')
    head.replaceChildren(h('tr', {},
      now.columns.map(c => h('th', {scope: 'col'}, text(clip(c, long))))))
    body.replaceChildren(...now.rows.map(row => h('tr', {}, row.map(cell))))
  }
  const go = move => {
    move()
    load(true).catch(e => signal.aborted || tell(said, e.message, true))
  }
  return {load, element}
}

export const cell = v => h('td', {}, v === null ? h('small', {}, 'NULL') :
  text(clip(typeof v === 'string' ? v : JSON.stringify(v), long)))
