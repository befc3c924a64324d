// Marks say for whom a continuation runs: see engine/jobs.go. V8 carries them along, but it cannot
// hold a job back. So a handler is wrapped in a guard, which parks it if another instance has the
// step. promises.js decides which handlers need one.
import { getMark, setMark } from "./node.js"

/** @typedef {{ instance: number, scope: number, label: string, stores: unknown }} Mark */

const ADOPT = 0, PARK = 1, ORPHAN = 2 // engine.Route
const NOBODY = -1, MAX_ORPHANS = 10_000

const { Promise: Builtin } = globalThis, { then } = Builtin.prototype

/** @type {(instance: number, scope: number, label: string, stores?: unknown) => Mark} */
const makeMark = (instance, scope, label, stores) => ({ instance, scope, label, stores })

/** The owner of the step that runs. */
export let step = makeMark(0, 0, "")

/** @type {(instance: number, scope: number) => number} */
let askRoute

/** What this step does with the code of other instances. @type {Map<number, number>} */
const routes = new Map()

/** @type {Map<number, { scope: number, wake(route: number): void }[]>} */
const parked = new Map()

let orphans = 0 // jobs that this step has run for nobody

/** @param {typeof askRoute} route */
export function setRouter(route) {
  askRoute = route
}

/** @param {number} instance @param {number} scope @param {string} label */
export function beginStep(instance, scope, label) {
  setMark(step = makeMark(instance, scope, label))
}

export function endStep() {
  orphans = 0
  if (routes.size > 0) routes.clear()
}

/** Gives the code that follows the mark with which the step began. */
export const resetMark = () => setMark(step)

/** Returns the mark of the code that runs. */
export const readMark = () => getMark() ?? step

/** Returns the mark for a continuation that begins now: it belongs to the step's scope. */
export function findOwner() {
  const mark = readMark()
  return mark.instance !== step.instance || mark.scope === step.scope ? mark
    : makeMark(step.instance, step.scope, mark.label, mark.stores)
}

/** @param {unknown} stores of AsyncLocalStorage */
export function setStores(stores) {
  const { instance, scope, label } = readMark()
  setMark(makeMark(instance, scope, label, stores))
}

/** @param {Mark} mark of another instance than that of the step */
function findRoute({ instance, scope }) {
  if (instance <= 0) return instance === 0 ? ADOPT : ORPHAN
  if (parked.get(instance)?.at(-1)?.scope === scope) return PARK // one resumption takes both
  const route = routes.get(instance) ?? askRoute(instance, scope)
  if (route !== PARK) routes.set(instance, route)
  return route
}

/** Reports whether the step runs the code of another instance as its own. @param {Mark} mark */
export const isAdopted = (mark) =>
  mark.instance !== step.instance && !parked.has(mark.instance) && findRoute(mark) === ADOPT

/**
 * Reports whether the code that runs must have no effect in this step. This check keeps the gates
 * whole where no guard has run, as after an await of a thenable that is no promise.
 * @param {Mark} mark
 */
export function isOrphaned(mark) {
  if (mark.instance === step.instance) return false
  const route = findRoute(mark)
  if (route === ORPHAN) setMark(makeMark(NOBODY, 0, mark.label, mark.stores))
  return route !== ADOPT
}

/**
 * Calls the handler of a promise: now, or else in a step of its own instance.
 * @param {Mark} mark @param {(value: any) => unknown} handler @param {unknown} value
 */
export function runGuarded(mark, handler, value) {
  if (mark.instance === step.instance) return handler(value)
  const route = findRoute(mark)
  if (route !== PARK) return runRouted(route, mark, handler, value)
  const jobs = parked.get(mark.instance) ?? []
  parked.set(mark.instance, jobs)
  // Under an adopted mark, this step would wait for the result, and two would wake each other.
  if (readMark().instance !== mark.instance) setMark(mark)
  return then.call(new Builtin((wake) => jobs.push({ scope: mark.scope, wake })),
    (later) => runRouted(later, mark, handler, value))
}

/**
 * @param {number} route @param {Mark} mark
 * @param {(value: any) => unknown} handler @param {unknown} value
 */
function runRouted(route, mark, handler, value) {
  if (route === ORPHAN && ++orphans > MAX_ORPHANS) return new Builtin(() => {})
  setMark(makeMark(route === ADOPT ? step.instance : NOBODY, step.scope, mark.label, mark.stores))
  return handler(value)
}

/** Lets the parked jobs of a scope run. @param {number} instance @param {number} scope */
export function resume(instance, scope) {
  const jobs = parked.get(instance) ?? [], rest = jobs.filter((job) => job.scope !== scope)
  if (rest.length > 0) parked.set(instance, rest)
  else parked.delete(instance)
  for (const job of jobs) if (job.scope === scope) job.wake(ADOPT)
}

/** Lets the next step run the parked jobs of an instance as orphans. @param {number} instance */
export function abandon(instance) {
  const jobs = parked.get(instance)
  if (jobs === undefined) return
  parked.delete(instance)
  routes.set(instance, ORPHAN) // an await goes on with its own mark
  for (const job of jobs) job.wake(ORPHAN)
}
