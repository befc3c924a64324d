import {ask} from './api.js'
import {listClasses} from './classes.js'
import {failingLine} from './failing.js'
import {List} from './list.js'
import {linkToRuns} from './runs.js'
import {Summaries} from './summaries.js'
import {clip, h, later, note, objectLink, plural, tell, text} from './dom.js'
import {kept, keptField} from './state.js'

const most = 500 // objects asked for at a time
const longest = 500 // characters of a key in the list

// page lists the objects of a class. The list grows while somebody goes down in it.
export function page([cls], _, signal) {
  const keys = []
  const field = keptField('?prefix', h('input', {name: 'prefix', autocomplete: 'off',
    spellcheck: 'false', oninput: later(150, search)}))
  const chosen = kept('chosen', -1)
  let cursor, asking, prefix
  const said = note()
  const list = new List('Objects', i =>
    h('a', {class: 'summary', 'data-key': keys[i], href: objectLink(cls, keys[i]), tabindex: -1},
      h('span', {}, text(clip(keys[i], longest))), summaries.cells(`${cls}/${keys[i]}`)))
  const summaries = new Summaries(() => list.update(), signal)
  list.chosen = chosen.value
  list.onchoose = i => { chosen.value = i }
  list.onseen = (last, first) => {
    summaries.inSight = keys.slice(first, last).map(key => `${cls}/${key}`)
    if (last > keys.length - most / 2) more()
  }
  const headings = h('div', {class: 'summary headings'}, h('span', {}, 'Key'),
    h('span', {class: 'size'}, 'Size'), h('span', {class: 'alarm'}, 'Alarm'),
    h('span', {}, 'Last error'))

  async function more() {
    if (asking || cursor === '' || !cls) return
    const mine = asking = {}
    try {
      const found = await ask('objects',
        {class: cls, prefix, limit: most, cursor: cursor ?? '', copy: true}, signal)
      if (mine !== asking) return // the search has changed
      keys.push(...found.objects.map(o => o.key))
      cursor = found.cursor ?? ''
      asking = null
      tell(said, (keys.length ? plural(keys.length, 'object') : 'No object is stored') +
        (cursor ? ' so far, by key' : keys.length ? ', by key' : prefix ? ' with this key prefix' :
          '') + (found.copied ? '. Some shards have no owner: their replicas may be stale' : ''))
      list.show(keys.length)
    } catch (e) {
      if (mine !== asking || signal.aborted) return
      asking = null
      tell(said, e.message, true)
      setTimeout(() => !signal.aborted && more(), 2000)
    }
  }

  function restart() {
    prefix = field.value
    keys.length = 0
    cursor = undefined
    asking = null
    list.element.scrollTop = 0
    list.show(0)
    more()
  }

  function search() {
    list.chosen = chosen.value = -1
    restart()
  }

  const classes = h('nav', {class: 'classes', 'aria-label': 'Classes'})
  listClasses(classes, cls, signal).catch(e => signal.aborted || tell(said, e.message, true))
  restart()
  return h('section', {class: 'page'}, h('h1', {}, 'Objects'), h('div', {class: 'split'}, classes,
    h('div', {class: 'fill'},
      h('form', {class: 'fields', onsubmit: e => {
        e.preventDefault()
        if (cls && field.value) location.hash = objectLink(cls, field.value)
      }},
      h('label', {class: 'wide'}, `Key of ${cls ?? 'an object'}, or a prefix`, field),
      h('button', {}, 'Open this key')),
      cls && linkToRuns(cls, signal), cls && failingLine(cls, signal), said,
      h('div', {class: 'listing'}, headings, list.element))))
}
