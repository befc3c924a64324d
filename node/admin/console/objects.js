import {ask} from './api.js'
import {listClasses} from './classes.js'
import {failingLine} from './failing.js'
import {List} from './list.js'
import {linkToRuns} from './runs.js'
import {Summaries} from './summaries.js'
import {clip, h, later, note, objectLink, plural, tell, text} from './dom.js'

const most = 500 // objects asked for at a time
const longest = 500 // characters of a key in the list

// page lists the objects of a class. The list grows while somebody goes down in it.
export function page([cls], query, signal) {
  const keys = []
  let cursor, asking, prefix = query.get('prefix') ?? ''
  const said = note()
  const list = new List('Objects', i =>
    h('a', {class: 'summary', href: objectLink(cls, keys[i]), tabindex: -1},
      h('span', {}, text(clip(keys[i], longest))), summaries.cells(`${cls}/${keys[i]}`)))
  const summaries = new Summaries(() => list.update(), signal)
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
    keys.length = 0
    cursor = undefined
    asking = null
    list.element.scrollTop = 0
    list.show(0)
    more()
  }
  const search = later(150, restart)

  const classes = h('nav', {class: 'classes', 'aria-label': 'Classes'})
  listClasses(classes, cls, signal).catch(e => signal.aborted || tell(said, e.message, true))
  restart()
  return h('section', {class: 'page'}, h('h1', {}, 'Objects'), h('div', {class: 'split'}, classes,
    h('div', {class: 'fill'},
      h('form', {class: 'fields', onsubmit: e => {
        e.preventDefault()
        if (cls && prefix) location.hash = objectLink(cls, prefix)
      }},
      h('label', {class: 'wide'}, `Key of ${cls ?? 'an object'}, or a prefix`,
        h('input', {name: 'prefix', value: prefix, autocomplete: 'off', spellcheck: 'false',
          oninput: e => {
            prefix = e.target.value
            history.replaceState(null, '', `#/objects/${encodeURIComponent(cls)}` +
              (prefix ? '?' + new URLSearchParams({prefix}) : ''))
            search()
          }})),
      h('button', {}, 'Open this key')),
      cls && linkToRuns(cls, signal), cls && failingLine(cls, signal), said,
      h('div', {class: 'listing'}, headings, list.element))))
}
