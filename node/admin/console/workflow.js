// The steps of a workflow's run, as inspect describes them: see ops.InspectedRun.
import {date, h, plural, text, visible} from './dom.js'

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {number} occurrence
 * @property {string} kind
 * @property {string} state
 * @property {string} began
 * @property {string} [due]
 * @property {string} [ended]
 * @property {number} [tries]
 * @property {string} [error]
 * @property {string} [stack]
 * @property {string} [within]
 * @property {string} [awaits]
 * @property {string} [repaired]
 * @property {boolean} [undo]
 * @property {boolean} [has_rollback]
 * @property {boolean} [open]
 */

/**
 * @typedef {{state: string, version: number, started: string, ended?: string, step?: string,
 *   error?: string, stack?: string, restarts?: number, steps: Step[], omitted?: number}} Run
 */

/**
 * listOpenSteps returns the names by which a repair chooses a step.
 * @param {Run} run
 */
export const listOpenSteps = run =>
  run.steps.filter(s => s.open).map(s => `${s.name}#${s.occurrence}`)

/**
 * listRestartPoints returns the names of the steps from which a restart may begin.
 * @param {Run} run
 */
export const listRestartPoints = run => run.steps.filter(s => !s.undo && !s.within)
  .map(s => s.occurrence > 1 ? `${s.name}#${s.occurrence}` : s.name)

/**
 * @param {Run} run
 * @param {(from: number, to: number) => string} lasted
 */
export function drawWorkflowSteps(run, lasted) {
  const firstRollback = run.steps.find(s => s.undo)
  const omitted = run.omitted ? [h('tr', {}, h('td', {colspan: 3},
    h('small', {}, `Without ${plural(run.omitted, 'older step')}`)))] : []
  const thrown = run.stack ? [h('tr', {}, h('td', {colspan: 3}, drawStack(run.stack)))] : []
  return [...thrown, ...omitted, ...run.steps.flatMap(s => [
    ...s === firstRollback ?
      [h('tr', {class: 'undoing'}, h('th', {colspan: 3, scope: 'colgroup'}, 'Rollbacks'))] : [],
    h('tr', {'data-key': `${s.name}#${s.occurrence}`},
      h('th', {scope: 'row'}, text(s.name),
        s.occurrence > 1 ? h('small', {}, `#${s.occurrence}`) : null),
      h('td', {}, h('span', {class: s.error ? 'bad' : ''}, describeOutcome(s, run)), ' ',
        h('small', {}, listRemarks(s).join(', ')),
        s.error ? h('div', {class: 'bad'}, text(s.error, '')) : null, drawStack(s.stack)),
      h('td', {title: 'began ' + date(s.began)},
        h('small', {}, s.ended ? lasted(Date.parse(s.began), Date.parse(s.ended)) : '')))])]
}

/** @param {string} [stack] */
const drawStack = stack => stack ? h('div', {class: 'logs'},
  stack.split('\n').map(frame => h('div', {}, text(frame.trim())))) : null

/** @param {Step} s */
const listRemarks = s => [
  s.awaits && `event type ${visible(s.awaits)}`,
  s.within && `within ${visible(s.within)}`,
  s.has_rollback && 'has a rollback',
  s.repaired && `after an operator's ${visible(s.repaired)}`,
].filter(Boolean)

/**
 * @param {Step} s
 * @param {Run} run
 */
function describeOutcome(s, run) {
  if (s.ended) return s.state + ((s.tries ?? 0) > 1 ? ` after ${s.tries} attempts` : '')
  if (s.state === 'abandoned') return s.state
  if (run.state === 'paused') return 'paused' // resume moves its time
  if (s.kind === 'sleep') return `sleeps until ${date(s.due)}`
  if (s.kind === 'wait') return `waits until ${date(s.due)}`
  if (s.state === 'running') return `attempt ${s.tries} runs`
  return s.due ? `is tried again at ${date(s.due)}` : 'is about to begin'
}
