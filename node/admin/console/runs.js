// Lists the runs of a flow or a workflow by state, step and version.
import {ask} from './api.js'
import {clip, date, h, note, plural, tell, text, visible} from './dom.js'
import {linkTo} from './failing.js'
import {patch} from './patch.js'
import {repairView} from './repair.js'
import {kept, keptField} from './state.js'

/**
 * @typedef {import('./repair.js').Target &
 *   {key: string, version: number, started: string, error?: string, held?: boolean,
 *   copy?: boolean}} Run
 */

// The most urgent comes first.
const states = ['stuck', 'undoing', 'paused', 'running', 'failed', 'terminated', 'done']
const mostRead = 20_000
const rowsAtOnce = 200

/** @param {string} cls */
const address = cls => '#/runs/' + encodeURIComponent(cls)

/**
 * readRuns returns the runs that match a filter. cut says that there may be more.
 * @param {{class: string, state?: string, step?: string, version?: number}} filter
 * @param {AbortSignal} signal
 */
async function readRuns(filter, signal) {
  /** @type {Map<string, Run>} */
  const found = new Map() // a run that changes its state may be on two pages
  for (const state of filter.state ? [filter.state] : states) {
    let cursor
    do {
      if (found.size >= mostRead) return {runs: [...found.values()], cut: true}
      /** @type {{runs: Run[], cursor?: string}} */
      const part = await ask('runs', {...filter, state, cursor}, signal)
      for (const run of part.runs) found.set(run.key, run)
      cursor = part.cursor
    } while (cursor)
  }
  return {runs: [...found.values()], cut: false}
}

/**
 * isWorkflow also says yes for one that is no longer deployed.
 * @param {string} cls
 * @param {{classes: {class: string}[], workflows?: object[]}} known
 */
const isWorkflow = (cls, {classes, workflows}) =>
  Boolean(workflows) && cls.startsWith('Workflow_') && !classes.some(c => c.class === cls)

/**
 * linkToRuns shows nothing unless the class is a flow or a workflow.
 * @param {string} cls
 * @param {AbortSignal} signal
 */
export function linkToRuns(cls, signal) {
  const line = h('p', {class: 'note to-runs', hidden: true},
    h('a', {href: address(cls)}, 'List the runs by state'))
  ask('classes', {}, signal).then(async known => {
    if (!known.flows?.includes(cls) && !isWorkflow(cls, known)) return
    line.hidden = false
    const {runs, cut} = await readRuns({class: cls, state: 'stuck'}, signal)
    if (!runs.length) return
    line.append(' · ', h('a', {class: 'bad', href: address(cls) + '?state=stuck'},
      (cut ? 'at least ' : '') + plural(runs.length, 'stuck run')))
  }).catch(() => {}) // the page of runs shows the error
  return line
}

/**
 * @param {string[]} path
 * @param {URLSearchParams} _query
 * @param {AbortSignal} signal
 */
export function page([cls = ''], _query, signal) {
  const said = note(), rows = h('tbody'), repairs = h('div', {})
  const limit = kept('runs shown', rowsAtOnce)
  const more = h('button', {hidden: true, onclick: () => {
    limit.value += rowsAtOnce
    draw()
  }}, 'Show more')
  const state = keptField('?state', h('select', {name: 'state', onchange: applyFilter},
    ['', ...states].map(s => h('option', {value: s}, s || 'any'))))
  const step = keptField('?step', h('input', {name: 'step'}))
  const number = keptField('?version', h('input', {name: 'version', type: 'number', min: 1}))
  const readFilter = () =>
    ({class: cls, state: state.value, step: step.value, version: Number(number.value) || 0})
  /** @type {Run[]} */
  let all = []
  let filter = readFilter(), repair = newRepair()

  // Each filter has its own repairs, so that none is confirmed for runs that are no longer listed.
  function newRepair() {
    const view = repairView(filter, () => setTimeout(load, 500)) // runs continue in the background
    repairs.replaceChildren(view.element)
    return view
  }

  function draw() {
    patch(rows, all.slice(0, limit.value).map(drawRun))
    more.hidden = limit.value >= all.length
  }

  async function load() {
    const asked = filter
    tell(said, 'Counting…')
    try {
      const [{runs, cut}, known] =
        await Promise.all([readRuns(filter, signal), ask('classes', {}, signal)])
      if (asked !== filter) return
      all = runs
      if (isWorkflow(cls, known) && !filter.version) version.remove()
      // A copy would repeat the step of its source, under another key.
      const originals = runs.filter(r => !r.copy)
      tell(said, (cut ? 'Only the first ' : '') + countRuns(runs) +
        (originals.length < runs.length ? '. Repairs on this page leave out held copies' : ''))
      draw()
      repair.show(originals)
    } catch (e) {
      if (!signal.aborted) tell(said, /** @type {Error} */ (e).message, true)
    }
  }

  /** @param {Event} e */
  function applyFilter(e) {
    e.preventDefault()
    if (JSON.stringify(readFilter()) !== JSON.stringify(filter)) {
      filter = readFilter()
      repair = newRepair()
      limit.value = rowsAtOnce
      all = []
      draw()
    }
    load()
  }

  const version = h('label', {}, 'Version', number)
  const form = h('form', {class: 'fields', onsubmit: applyFilter},
    h('label', {}, 'State', state), h('label', {}, 'Step', step), version, h('button', {}, 'Show'))
  load()
  return h('section', {class: 'page run-list'},
    h('h1', {}, 'Runs of ', h('a', {href: '#/objects/' + encodeURIComponent(cls)}, visible(cls))),
    form, said, repairs,
    h('div', {class: 'matches'}, h('table', {class: 'cards'}, h('thead', {}, h('tr', {},
      ['Key', 'State', 'Step', 'Version', 'Started', 'Error'].map(s => h('th', {}, s)))), rows)),
    h('p', {}, more))
}

/** @param {Run[]} runs */
function countRuns(runs) {
  const parts = states.flatMap(state => {
    const n = runs.filter(r => r.state === state).length
    return n ? [`${n.toLocaleString('en')} ${state}`] : []
  })
  return runs.length ? `${plural(runs.length, 'run')} (${parts.join(', ')})` : 'No run matches'
}

/** @param {Run} run */
function drawRun(run) {
  return h('tr', {'data-key': run.key}, h('td', {}, linkTo(run.object, run.key)),
    h('td', {class: run.state === 'stuck' ? 'bad' : ''}, visible(run.state),
      run.copy ? ' (held copy)' : run.held ? ' (held)' : ''),
    h('td', {}, text(run.step ?? '')), h('td', {'data-name': 'Version'}, run.version || '–'),
    h('td', {}, date(run.started)),
    h('td', {}, text(clip(run.error ?? '', 300), '')))
}
