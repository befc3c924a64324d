// The keys and values of an object, a page at a time.
import {ask} from './api.js'
import {clip, h, later, note, tell, text, visibleLines} from './dom.js'
import {redraw, say} from './live.js'
import {kept, keptField} from './state.js'

/** @typedef {{key: unknown, value: unknown, plain?: unknown}} Entry */

const most = 100 // entries shown at once
const long = 300 // characters of a value before somebody opens it

/**
 * spaced is JSON on one line, with spaces at which the browser can break it.
 * @param {unknown} value
 */
const spaced = value => JSON.stringify(value, null, 1).replace(/([[{])\n *|\n *([\]}])/g, '$1$2')
  .replace(/\n */g, ' ')

/**
 * @param {string} object Class/key
 * @param {AbortSignal} signal
 * @param {string[]} [facet] the path of one of its facets
 */
export function storage(object, signal, facet) {
  // The first keys of the pages after the first, up to this one.
  const starts = kept('storage pages', /** @type {unknown[]} */ ([]))
  const open = kept('storage open', /** @type {string[]} */ ([]))
  const body = h('tbody'), said = note()
  const back = h('button', {hidden: true, onclick: () => go(starts.value.slice(0, -1))}, 'Back')
  const next = h('button', {hidden: true}, 'Next')
  const prefix = keptField('?prefix', h('input', {'aria-label': 'Keys that begin with',
    placeholder: 'Keys that begin with…', autocomplete: 'off', spellcheck: 'false',
    oninput: () => {
      starts.value = []
      search()
    }}))
  const search = later(150, () => go([]))
  /** @type {Entry[]} */
  let entries = []

  async function load() {
    const pages = starts.value
    const now = await ask('storage-plain',
      {object, facet, prefix: prefix.value, from: pages.at(-1), limit: most, copy: true}, signal)
    if (pages !== starts.value) return // the user has moved on

    next.hidden = !now.next
    back.hidden = !pages.length
    next.onclick = () => go([...pages, now.next])
    entries = now.storage
    say(said, entries.length ? '' : prefix.value ? 'No key has this prefix.' : 'Nothing is stored.')
    draw()
  }

  /** @param {unknown[]} pages */
  function go(pages) {
    starts.value = pages
    load().catch(e => signal.aborted || tell(said, e.message, true))
  }

  const draw = () => redraw(body, [entries, open.value], () => entries.map(drawRow))

  /** @param {Entry} entry */
  function drawRow({key, value: tagged, plain}) {
    const value = plain ?? tagged, json = spaced(value)
    const name = typeof key === 'string' ? key : JSON.stringify(key)
    const isOpen = open.value.includes(name)
    const toggle = () => {
      open.value = isOpen ? open.value.filter(n => n !== name) : [...open.value, name]
      draw()
    }
    return h('tr', {'data-key': name},
      h('th', {scope: 'row'}, text(clip(name, 1000)), plain !== undefined &&
        h('small', {title: 'A Map or a Set is a list here, and undefined is null'}, ' simplified')),
      h('td', {},
        isOpen ? h('pre', {}, visibleLines(JSON.stringify(value, null, 2))) :
          text(clip(json, long)),
        (isOpen || json.length > 60) &&
          h('button', {class: 'quiet', onclick: toggle}, isOpen ? 'Less' : 'More')))
  }

  return {load, element: h('div', {}, h('div', {class: 'head'}, h('h2', {}, 'Storage'), prefix),
    said, h('div', {class: 'stored'}, h('table', {class: 'storage'}, body)),
    h('div', {class: 'bar'}, back, next))}
}
