// The latest requests of a Worker.
import {ask} from './api.js'
import {drawStatus} from './day.js'
import {clock, date, h, note, text, took} from './dom.js'
import {headings, silenceText} from './listing.js'
import {redraw, repeat, say} from './live.js'
import {patch} from './patch.js'
import {kept} from './state.js'

/**
 * @typedef {{at: string, version: string, method: string, host: string, path: string,
 *   status: number, took_ns: number}} Visit
 */

const few = 8 // requests that are shown at first, so that the versions stay in reach

/** @param {string} at */
const timeText = at => date(at).slice(0, 10) === date(Date.now()).slice(0, 10) ?
  clock(at).slice(0, 8) : date(at).slice(0, 16)

/** @param {Visit[]} visits */
const drawTable = visits => h('table', {class: 'cards'},
  headings(['Time', 'Status', 'Request', 'Took', 'Version']),
  h('tbody', {}, visits.map(v => h('tr', {'data-key': v.at},
    h('td', {class: 'dim'}, h('time', {datetime: v.at, title: date(v.at)}, timeText(v.at))),
    h('td', {}, drawStatus(v.status)),
    h('td', {}, text(v.method), ' ', text(v.host, 'code dim'), text(v.path)),
    h('td', {}, took(Math.round(v.took_ns / 1000))),
    h('td', {class: 'dim'}, text(v.version))))))

/** @type {(worker: string, signal: AbortSignal) => HTMLElement} */
export function requestsOf(worker, signal) {
  const trouble = note(), gaps = note(), list = h('div', {})
  gaps.classList.add('system')
  /** @type {Visit[]} */
  let visits = []
  const all = kept('all requests', false)
  const more = h('button', {hidden: true, onclick: () => {
    all.value = true
    draw()
  }})

  function draw() {
    const shown = all.value ? visits : visits.slice(0, few)
    redraw(list, shown, () => shown.length ? drawTable(shown) :
      h('p', {class: 'dim'}, 'No requests since the nodes started.'))
    more.hidden = shown.length === visits.length
    patch(more, `Show all ${visits.length}`)
  }

  repeat(3000, signal, trouble, async () => {
    /** @type {{requests: Visit[], silent: string[]}} */
    const response = await ask('worker-requests', {worker}, signal)
    say(gaps, silenceText('requests', response.silent))
    if (getSelection()?.type === 'Range' && getSelection()?.containsNode(list, true)) {
      return // somebody is copying a path
    }
    visits = response.requests
    draw()
  })
  return h('section', {class: 'requests'},
    h('h2', {}, 'Latest requests'), trouble, gaps, list, more)
}
