// A run of a flow, step by step. Package actor/internal/run/journal describes the records.
import {ask} from './api.js'
import {clock, date, h, plural, text, took, visible} from './dom.js'
import {linkTo} from './failing.js'
import {patch} from './patch.js'
import {repairView} from './repair.js'
import {keptOpen} from './state.js'
import {drawWorkflowSteps, listOpenSteps, listRestartPoints} from './workflow.js'

/**
 * @typedef {object} Run
 * @property {string} state
 * @property {string} nonce
 * @property {number} version
 * @property {number} started
 * @property {number} [ended]
 * @property {string} [step]
 * @property {string} [error]
 * @property {boolean} [cancel]
 * @property {boolean} [canceled]
 * @property {number} [restarts]
 */

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {number} number
 * @property {string} kind
 * @property {number} began
 * @property {boolean} [undo]
 * @property {number} [due]
 * @property {number} [tries]
 * @property {boolean} [trying]
 * @property {{try: number, at: number, error: string}[]} [failures]
 * @property {string} [to]
 * @property {number} [ended]
 * @property {string} [app]
 * @property {string} [tag]
 * @property {string} [lost]
 * @property {string} [aside]
 * @property {string} [repaired]
 * @property {number} [version]
 * @property {string} [error]
 */

const stepKey = 'step/'
const pageSteps = 1000
const mostSteps = 2002 // with those of the undoing

/**
 * flowView shows nothing unless the object is a run.
 * @param {string} object
 * @param {() => void} changed
 * @param {AbortSignal} signal
 */
export function flowView(object, changed, signal) {
  const element = h('div', {class: 'flow', hidden: true})
  const head = h('div'), list = h('tbody'), repair = repairView({}, changed)
  element.append(h('h2', {}, 'Run'), head, repair.element,
    h('div', {class: 'stored'}, h('table', {}, list)))
  let shown = ''

  /** @param {import('./workflow.js').Run} run */
  function showWorkflow(run) {
    const all = JSON.stringify(run)
    if (all === shown) return
    shown = all
    element.hidden = false
    repair.show([{...run, object, open: listOpenSteps(run), steps: listRestartPoints(run)}])
    patch(head, summary({...run, nonce: '', started: Date.parse(run.started),
      ended: run.ended ? Date.parse(run.ended) : 0}))
    patch(list, drawWorkflowSteps(run, lasted))
  }

  /**
   * @param {{state_version?: number, run?: import('./workflow.js').Run} &
   *   import('./work.js').Work} inspected
   */
  async function load(inspected) {
    if (inspected.run?.version === 0) return showWorkflow(inspected.run)
    const run = inspected.state_version ? await readRun(object, signal) : undefined
    const steps = run ? await readSteps(object, signal) : []
    const call = steps.find(s => s.tag && !s.ended)
    const message = call && inspected.messages?.find(m => m.tag === call.tag)
    const all = JSON.stringify([run, steps, message?.last_error, !inspected.run])
    if (all === shown) return
    shown = all
    element.hidden = !run
    if (!run) return
    const target = {object, state: run.state, step: run.step, restarts: run.restarts,
      steps: steps.filter(s => !s.undo).map(s => s.name)}
    repair.show(inspected.run ? [target] : [])
    patch(head, summary(run))
    patch(list, steps.flatMap((s, i) => [
      ...s.undo && !steps[i - 1]?.undo ?
        [h('tr', {class: 'undoing'}, h('th', {colspan: 3, scope: 'colgroup'}, 'Undo'))] : [],
      row(s, s === call ? message?.last_error : undefined)]))
  }
  return {element, load}
}

/**
 * @param {string} object
 * @param {AbortSignal} signal
 * @returns {Promise<Run | undefined>}
 */
async function readRun(object, signal) {
  const {storage: [first]} = await ask('storage', {object, prefix: 'flow', limit: 1, copy: true},
    signal)
  const run = first?.key === 'flow' ? first.value : undefined
  return typeof run?.nonce === 'string' && typeof run.state === 'string' &&
    typeof run.started === 'number' ? run : undefined
}

/**
 * @param {string} object
 * @param {AbortSignal} signal
 */
async function readSteps(object, signal) {
  /** @type {Step[]} */
  const steps = []
  let from
  do {
    /** @type {{storage: {key: string, value: Step}[], next?: string}} */
    const page = await ask('storage', {object, prefix: stepKey, from, limit: pageSteps, copy: true},
      signal)
    steps.push(...page.storage.map(e => ({...e.value, name: String(e.key).slice(stepKey.length)})))
    from = page.next
  } while (from && steps.length < mostSteps)
  return steps.sort((a, b) => a.number - b.number)
}

/** @param {Run} run */
function summary(run) {
  const bad = ['stuck', 'undoing', 'failed'].includes(run.state)
  const lines = [h('p', {class: 'state'}, h('b', {class: bad ? 'bad' : ''}, visible(run.state)),
    run.step && [' at ', text(run.step)], describeCancel(run),
    run.restarts ? `, after ${plural(run.restarts, 'restart')}` : null, ' ',
    h('small', {}, run.version ? `version ${run.version}, ` : '', `started ${date(run.started)}`,
      run.ended ? `, took ${lasted(run.started, run.ended)}` : null))]
  if (bad && run.error) lines.push(h('p', {class: 'bad'}, text(run.error, '')))
  return lines
}

/** @param {Run} run */
function describeCancel(run) {
  if (run.cancel && run.state === 'running') return ', and about to be canceled'
  return run.cancel || run.canceled ? ', after a Cancel' : null
}

/**
 * @param {Step} s
 * @param {string} [undelivered] the last error of its message
 */
function row(s, undelivered) {
  const failures = s.failures ?? [], last = failures.at(-1)
  const problem = s.app ? `${s.app}: ${s.error ?? ''}` : !s.ended && (undelivered ?? last?.error)
  const remark = s.aside ?? s.lost
  return h('tr', {'data-key': s.name},
    h('th', {scope: 'row'}, text(s.name)),
    h('td', {},
      h('span', {class: problem ? 'bad' : ''}, outcome(s)),
      s.to && [' ', h('small', {}, linkTo(s.to.replace(/ \S*$/, ''), s.to))],
      s.repaired && [' ', h('small', {}, `after an operator's ${visible(s.repaired)}`)],
      s.version ? [' ', h('small', {}, `by version ${s.version}`)] : null,
      remark ? h('div', {class: s.ended ? '' : 'bad'}, text(remark, '')) : null,
      problem ? h('div', {class: 'bad'}, text(problem, '')) : null,
      last && h('details', keptOpen('step ' + s.name),
        h('summary', {}, plural(last.try, 'failed attempt') +
          (last.try > failures.length ? `, the last ${failures.length}` : '')),
        failures.map(f => h('div', {'data-key': f.try},
          h('small', {title: date(f.at)}, `${f.try}. ${clock(f.at)} `), text(f.error, ''))))),
    h('td', {title: 'began ' + date(s.began)},
      h('small', {}, s.ended ? lasted(s.began, s.ended) : '')))
}

/** @param {Step} s */
function outcome(s) {
  const tries = (s.tries ?? 0) > 1 ? ` after ${s.tries} attempts` : ''
  if (s.ended) return (s.app ? 'failed' : 'done') + tries
  if (s.kind === 'call') return 'waits for the reply of'
  if (s.kind === 'sleep') return `sleeps until ${date(s.due)}`
  if (s.kind === 'wait') return `waits for its event until ${date(s.due)}`
  if (s.trying) return `attempt ${s.tries} runs`
  return s.due ? `is tried again at ${date(s.due)}` : 'is about to begin'
}

/**
 * @param {number} from
 * @param {number} to
 */
function lasted(from, to) {
  const ms = Math.max(0, to - from)
  for (const [unit, n] of /** @type {const} */ ([['days', 864e5], ['h', 36e5], ['min', 6e4]])) {
    if (ms >= 2 * n) return `${Math.round(ms / n)} ${unit}`
  }
  return ms < 1000 ? `${ms} ms` : took(ms * 1000)
}
