// What the operations "worker-list" and "worker-day" return, and how to show their parts.
import {h} from './dom.js'
import {cluster} from './health.js'

/** @typedef {import('./drafts.js').Split} Split */
/** @typedef {{id: string, by: string, at: number, message: string, engine: string}} Version */
/** @typedef {{kind: string, at: number, by: string, split: Split}} Change */
/**
 * @typedef {{name: string, hosts: string[], private: boolean, secrets: string[], split: Split,
 *   versions: Version[], history: Change[], classes?: string[], previous?: string,
 *   stores: import('./stores.js').Store[]} &
 *   import('./updates.js').Updates} Worker
 */
/** @typedef {{name: string, number: number, runs: Record<string, Split>}} Process */
/**
 * @typedef {{number: number, workers: Worker[], processes: Process[], web?: string}} Listing
 */

/**
 * @typedef {{requests: number, errors: number, mean_ms: number, p50_ms: number | null,
 *   p99_ms: number | null}} Figures
 */
/** @typedef {{total: Figures, steps: (Figures & {at: number})[]}} Series */
/**
 * @typedef {{worker: string, requests: Series, others: Series,
 *   statuses?: Record<string, number>}} WorkerDay
 */
/**
 * @typedef {{from: number, step_ms: number, length_ms: number, workers: WorkerDay[],
 *   silent: string[]}} Day a period, which may also be an hour or a week
 */

/** @type {Series} */
const empty = {total: {requests: 0, errors: 0, mean_ms: 0, p50_ms: 0, p99_ms: 0}, steps: []}

/** @type {(day: Day, worker: string) => WorkerDay} */
export const findDay = (day, worker) =>
  day.workers.find(w => w.worker === worker) ?? {worker, requests: empty, others: empty}

/**
 * fillSteps returns the figures of each step of the day, or undefined for one without events.
 * @type {(day: Day, series: Series) => (Figures | undefined)[]}
 */
export function fillSteps({from, step_ms: step, length_ms: length}, series) {
  const found = new Map(series.steps.map(s => [s.at, s]))
  return Array.from({length: length / step}, (_, i) => found.get(from + i * step))
}

/** @param {Worker} w */
export function hostsText(w) {
  const named = w.hosts.filter(host => host !== '*')
  const getsOthers = w.hosts.length ? w.hosts.includes('*') : !w.private
  return [...named, ...getsOthers ? ['all others'] : []].join(', ') || 'none'
}

/** @param {string[]} names */
export const headings = names =>
  h('thead', {}, h('tr', {}, names.map(n => h('th', {scope: 'col'}, n))))

/** @param {string} id of a node, or the name of a gateway */
export function addressOf(id) {
  /** @type {{id: string, addr: string}[]} */
  const nodes = /** @type {any} */ (cluster.status)?.nodes ?? []
  return nodes.find(n => n.id === id)?.addr ?? id
}

/** @param {string[]} ids of nodes, or names of gateways */
const nameSome = ids => ids.slice(0, 3).map(addressOf).join(', ') +
  (ids.length > 3 ? ` and ${ids.length - 3} more` : '')

/** @type {(what: string, silent: string[]) => string} */
export const silenceText = (what, silent) => silent.length ?
  `The ${what} of ${nameSome(silent)} are missing: no response. ` : ''

/**
 * gapsText says whose events the day lacks, or returns ''.
 * @type {(day: Day | undefined) => string}
 */
export const gapsText = day => silenceText('counts', day?.silent ?? [])
