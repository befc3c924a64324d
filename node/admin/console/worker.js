// The page of one Worker: its traffic, errors, versions and secrets, and what each process runs.
import {ask} from './api.js'
import {DayCharts, periods} from './day.js'
import {date, h, note, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {buildTime, draftsOf, editorLink, shareOf, splitText} from './drafts.js'
import {errorsOf} from './errors.js'
import {addressOf, gapsText, headings} from './listing.js'
import {redraw, repeat, say} from './live.js'
import {requestsOf} from './requests.js'
import {secretsOf} from './secrets.js'
import {drawSites} from './sites.js'
import {kept} from './state.js'
import {drawStores} from './stores.js'
import {trafficTable} from './traffic.js'
import {drawUpdates} from './updates.js'

/** @typedef {import('./listing.js').Worker} Worker */
/** @typedef {import('./listing.js').Version} Version */
/** @typedef {import('./listing.js').Listing} Listing */

/** @type {(w: Worker, v: Version) => string} */
const switchText = (w, v) => v.id === w.split.next ? 'Complete the rollout' : 'Roll back to this'

/** @type {(w: Worker, sendAll: (w: Worker, v: Version) => void) => HTMLElement} */
function versionsTable(w, sendAll) {
  const {stable, next} = w.split, drafts = draftsOf(w.name)
  const hasV8 = w.versions.some(v => v.engine === 'v8')
  return h('table', {class: 'versions'},
    headings(['Version', 'Share', 'Deployed', 'By', 'Message', '']),
    h('tbody', {}, w.versions.map(v => {
      const share = shareOf(w.split, v.id)
      return h('tr', {'data-key': v.id},
        h('td', {}, h('a', {class: 'code', href: editorLink(w.name, v.id)}, v.id),
          hasV8 && h('small', {class: 'system'}, v.engine === 'v8' ? ' on V8' : ' on QuickJS'),
          drafts.includes(v.id) && h('small', {class: 'system'}, ' with your changes')),
        h('td', {}, share !== null &&
          [h('meter', {max: 100, value: share, 'aria-hidden': 'true'}), ` ${share} %`]),
        h('td', {}, date(v.at)), h('td', {}, text(v.by, '')), h('td', {}, text(v.message, '')),
        h('td', {}, (next || v.id !== stable) && h('button', {class: 'quiet',
          'aria-label': `${switchText(w, v)}: version ${v.id}`, onclick: () => sendAll(w, v)},
        switchText(w, v))))
    })))
}

/** @type {(name: string, versions: Version[]) => HTMLElement[]} */
const orphanedDrafts = (name, versions) => draftsOf(name)
  .filter(id => !versions.some(v => v.id === id)).map(id => h('p', {},
    h('a', {href: editorLink(name, id)}, `Your changes to ${id}, which is no longer kept`)))

/** @type {(name: string, listing: Listing) => HTMLElement} */
const runsTable = (name, {processes, number}) => h('table', {class: 'runs'},
  headings(['Node or gateway', 'Runs']),
  h('tbody', {}, processes.map(p => h('tr', {'data-key': p.name},
    h('td', {}, text(addressOf(p.name), '')),
    h('td', {}, Object.hasOwn(p.runs, name) ? splitText(p.runs[name]) : 'not known',
      p.number < number && h('small', {class: 'system'}, ' not the newest deployment'))))))

const runsPrefix = 'Workflow_'

/** @type {(title: string, page: string, classes: string[]) => HTMLElement | false} */
const classLinks = (title, page, classes) => classes.length > 0 && h('span', {},
  h('span', {class: 'dim'}, title), classes.map((cls, i) => [i ? ', ' : ' ',
    h('a', {href: `#/${page}/${encodeURIComponent(cls)}`}, text(cls, ''))]))

/** @type {(classes: string[], errors: HTMLElement) => unknown} */
const drawParts = (classes, errors) => [
  classLinks('Objects:', 'objects', classes.filter(cls => !cls.startsWith(runsPrefix))),
  classLinks('Runs:', 'runs', classes.filter(cls => cls.startsWith(runsPrefix))),
  h('a', {class: 'to-errors', href: location.hash, onclick: (/** @type {Event} */ e) => {
    e.preventDefault()
    errors.scrollIntoView()
    errors.querySelector('input')?.focus()
  }}, 'Errors')]

/**
 * firstPeriod is the hour for a Worker that is younger: in a day, its traffic would be a sliver.
 * @type {(name: string, signal: AbortSignal) => Promise<string>}
 */
async function firstPeriod(name, signal) {
  /** @type {Listing | undefined} */
  const listing = await ask('worker-list', {}, signal).catch(() => undefined)
  const w = listing?.workers.find(w => w.name === name)
  const isNew = w && [...w.versions, ...w.history].every(({at}) => Date.now() - at < 3600_000)
  return isNew ? 'hour' : 'day'
}

/**
 * @param {string} name
 * @param {AbortSignal} signal
 */
export function workerPage(name, signal) {
  const trouble = note(), dayTrouble = note(), gaps = note(), said = note(), saidAbove = note()
  const [edit, about, versions, stores, runs] = Array.from({length: 5}, () => h('div', {}))
  const updates = h('div', {class: 'updates'}), traffic = h('div', {class: 'traffic'})
  const attempt = keptDoubt('switch of versions', saidAbove)
  const secrets = secretsOf(name, refresh)
  const deployed = h('div', {hidden: true}, h('h2', {}, 'Versions'), updates, traffic, said,
    versions, stores, secrets.element, h('h2', {}, 'Nodes and gateways'), runs)
  const parts = h('nav', {class: 'parts', 'aria-label': 'Parts of the Worker'})
  const errors = errorsOf(name, signal)
  const choice = kept('?period', '')
  let period = Object.hasOwn(periods, choice.value) ? choice.value : null
  const charts = new DayCharts(name, chosen => {
    choice.value = period = chosen
    refreshCharts().catch(e => say(dayTrouble, visible(e.message), true))
  })
  gaps.classList.add('system')

  /** @type {(w: Worker, v: Version, report?: HTMLElement) => Promise<void>} */
  async function sendAll(w, v, report = said) {
    const about = [date(v.at), v.message].filter(Boolean).join(', ')
    if (!confirm(`Send all objects and requests of ${w.name} to version ${v.id} (${about})?`)) {
      return
    }
    for (const old of [said, saidAbove]) tell(old, '')
    tell(report, 'Switching…')
    try {
      const done = await attempt(() => ask('worker-rollback',
        {worker: w.name, version: v.id, over: w.split}, undefined, buildTime))
      tell(report, [`${w.name} runs ${splitText(done.split)}`, ...done.warnings].join('; ') + '.')
      await refresh()
    } catch (e) {
      tell(report, visible(/** @type {Error} */ (e).message), true)
    }
  }

  /** @type {(w: Worker, found: Listing) => void} */
  function draw(w, found) {
    const current = w.split.next || w.split.stable
    const before = w.versions.find(v => v.id === (w.split.next ? w.split.stable : w.previous))
    redraw(edit, [w.split, before], () => [
      before && h('button', {id: 'roll-back', onclick: () => sendAll(w, before, saidAbove)},
        'Roll back…'),
      current && h('a', {class: 'edit', href: editorLink(name, current)}, 'Edit the code')])
    redraw(about, [w.hosts, w.private],
      () => h('p', {class: 'dim'}, 'Hosts: ', drawSites(w, found.web)))
    secrets.show(w.secrets)
    redraw(updates, w, () => drawUpdates(w))
    redraw(versions, [w.split, w.versions],
      () => [versionsTable(w, sendAll), orphanedDrafts(name, w.versions)])
    redraw(stores, w.stores, () => w.stores.length && [h('h2', {}, 'Stores'), drawStores(w.stores)])
    redraw(runs, [found.number, found.processes, found.processes.map(p => addressOf(p.name))],
      () => runsTable(name, found))
  }

  async function refresh() {
    // Both are drawn at once, or the buttons would move. A rollback must work without the counts.
    /** @type {[Listing, import('./traffic.js').Traffic | Error]} */
    const [found, recent] = await Promise.all([ask('worker-list', {}, signal),
      ask('worker-traffic', {}, signal).catch(e => e)])
    const w = found.workers.find(w => w.name === name)
    say(gaps, gapsText(charts.day))
    charts.mark(w?.history ?? [])
    redraw(parts, w?.classes ?? [], () => drawParts(w?.classes ?? [], errors))
    deployed.hidden = !w
    if (!w) {
      redraw(edit, null, () => null)
      redraw(about, null, () => [h('p', {class: 'system'}, 'No Worker of this name is deployed.'),
        orphanedDrafts(name, [])])
      return
    }
    draw(w, found)
    if (recent instanceof Error) throw recent
    redraw(traffic, [w.split, recent], () => trafficTable(name, w.split, recent))
  }

  async function refreshCharts() {
    const first = period ?? await firstPeriod(name, signal)
    period ??= first // unless somebody has chosen one meanwhile
    const asked = period, day = await ask('worker-day', {worker: name, period: asked}, signal)
    if (asked !== period) return
    charts.show(day, periods[asked])
    say(gaps, gapsText(charts.day))
  }

  repeat(2000, signal, trouble, refresh)
  repeat(5000, signal, dayTrouble, refreshCharts)
  about.className = 'about'
  edit.className = 'tools'
  return h('div', {class: 'page workers'},
    h('div', {class: 'head'},
      h('h1', {}, h('a', {href: '#/workers'}, 'Workers'), ' / ', text(name, '')), edit),
    trouble, saidAbove, about, parts,
    h('section', {}, charts.element, dayTrouble, gaps),
    errors, requestsOf(name, signal), deployed)
}
