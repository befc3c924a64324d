// The list of Workers, with one line for each.
import {ask} from './api.js'
import {sparkline} from './charts.js'
import {date, h, note, plural} from './dom.js'
import {draftsOf, splitText, workerLink} from './drafts.js'
import {editor} from './editor.js'
import {fillSteps, findDay, gapsText, headings, hostsText} from './listing.js'
import {redraw, repeat, say} from './live.js'
import {patch} from './patch.js'
import {keptField} from './state.js'
import {formatBound, formatCount} from './traffic.js'
import {workerPage} from './worker.js'

/** @typedef {import('./listing.js').Worker} Worker */
/** @typedef {import('./listing.js').Day} Day */

/**
 * @param {string[]} path nothing, a Worker, or a Worker and the version to edit
 * @param {URLSearchParams} _query
 * @param {AbortSignal} signal
 */
export function page([worker, version], _query, signal) {
  if (worker && version) return editor(worker, version, signal)
  return worker ? workerPage(worker, signal) : listPage(signal)
}

/** @type {(n: number, kind?: string) => HTMLElement} */
const countCell = (n, kind) => h('td', {class: n ? kind : 'dim', title: n.toLocaleString('en')},
  n < 1e5 ? n.toLocaleString('en') : formatCount(n))

/** @param {number} at */
function ago(at) {
  const minutes = Math.floor((Date.now() - at) / 60_000)
  if (minutes < 1) return 'just now'
  if (minutes < 60) return `${minutes} min ago`
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h ago` :
    `${Math.floor(minutes / (24 * 60))} days ago`
}

/** @type {(w: Worker, day: Day | undefined) => HTMLElement[]} */
function dayCells(w, day) {
  if (!day) return ['', '–', '–', '–', '–'].map(nothing => h('td', {class: 'dim'}, nothing))
  const {requests, others} = findDay(day, w.name)
  return [h('td', {}, sparkline(fillSteps(day, requests), fillSteps(day, others))),
    countCell(requests.total.requests), countCell(others.total.requests),
    countCell(requests.total.errors + others.total.errors, 'bad'),
    h('td', {}, requests.total.requests ? formatBound(requests.total.p99_ms) : '–')]
}

/**
 * @param {Worker} w
 * @param {Day | undefined} day
 * @returns {HTMLElement[]} all but the name
 */
function cells(w, day) {
  const {stable, next, percent} = w.split, [last] = w.history
  return [h('td', {class: w.hosts.length ? null : 'dim', title: hostsText(w)}, hostsText(w)),
    h('td', {class: next ? 'system' : null, title: splitText(w.split)},
      stable ? h('span', {class: 'code'}, next || stable) : 'none', next && ` at ${percent} %`),
    h('td', {title: last && date(last.at)}, last && ago(last.at)), ...dayCells(w, day)]
}

/** @param {AbortSignal} signal */
function listPage(signal) {
  const trouble = note(), dayTrouble = note(), gaps = note(), matches = note()
  const all = h('div', {}), more = h('div', {})
  const filter = keptField('?search', h('input', {type: 'search', hidden: true, oninput: draw,
    'aria-label': 'Filter the Workers', placeholder: 'Name or host', autocomplete: 'off',
    spellcheck: 'false'}))
  gaps.classList.add('system')
  /** @type {import('./listing.js').Listing | undefined} */
  let listing
  /** @type {Day | undefined} */
  let day

  /** @param {Worker[]} workers */
  const table = workers => h('table', {class: 'worker-list'},
    h('caption', {}, 'Figures of the last 24 hours'),
    headings(['Worker', 'Hosts', 'Version', 'Deployed', 'Activity', 'Requests', 'Other events',
      'Errors', 'p99']),
    h('tbody', {}, workers.map(w => h('tr', {'data-key': w.name},
      h('th', {scope: 'row', title: w.name}, h('a', {href: workerLink(w.name)}, w.name,
        draftsOf(w.name).length > 0 && h('small', {class: 'system'}, ' with your changes'))),
      cells(w, day)))))

  function draw() {
    if (!listing) return
    const {workers} = listing, wanted = filter.value.trim().toLowerCase()
    const shown = workers.filter(w =>
      [w.name, ...w.hosts].some(word => word.toLowerCase().includes(wanted)))
    filter.hidden = workers.length < 2 && !wanted
    say(matches, wanted && `${shown.length} of ${plural(workers.length, 'Worker')}`)
    say(gaps, workers.length ? gapsText(day) : '')
    patch(all, workers.length ? table(shown) :
      h('p', {class: 'dim'}, 'No Worker is deployed. Start the nodes with --workers, ',
        'and run “ringfence deploy” in the directory of a Workers project.'))
    const hasQueues = workers.some(w => w.stores.some(s => s.class === 'RingfenceQueue'))
    redraw(more, hasQueues, () => hasQueues &&
      h('a', {id: 'queues', href: '#/queues'}, 'All queues, including dead-letter queues'))
  }

  repeat(2000, signal, trouble, async () => {
    listing = await ask('worker-list', {}, signal)
    draw()
  })
  repeat(5000, signal, dayTrouble, async () => {
    day = await ask('worker-day', {}, signal)
    draw()
  })
  return h('div', {class: 'page workers'},
    h('div', {class: 'head'}, h('h1', {}, 'Workers'), filter),
    trouble, dayTrouble, gaps, matches, all, more)
}
