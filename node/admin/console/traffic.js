// The requests, errors and latency of a Worker's versions, side by side.
// Unlike the charts in day.js, these figures are sums over the running nodes and gateways, so a
// restart loses the restarted process's share.
import {h, text} from './dom.js'
import {shareOf} from './drafts.js'

/**
 * @typedef {{worker: string, version: string, kind: string, requests: number, errors: number,
 *   mean_ms: number, p50_ms: number | null, p99_ms: number | null}} Row
 */
/** @typedef {{rows: Row[], uncounted: string[]}} Traffic */

/** @type {Record<string, string>} */
const kindNames = {request: 'Requests', call: 'Calls of objects', alarm: 'Alarms',
  socket: 'WebSocket events', constructor: 'Constructors', scheduled: 'Cron runs',
  queue: 'Batches of queues', workflow: 'Passes of workflows, with their steps'}

/** @param {number} n */
export const round = n => Number(n.toPrecision(2))

/** @param {number} ms */
export const formatTime = ms => ms < 1000 ? `${round(ms)} ms` : `${round(ms / 1000)} s`

/** @param {number | null} ms null: above the highest bucket */
export const formatBound = ms => ms === null ? '> 30 s' : '≤ ' + formatTime(ms)

/** Writes a number as 1.23M. */
export const formatCount =
  new Intl.NumberFormat('en', {notation: 'compact', maximumSignificantDigits: 3}).format

/** @param {Row | undefined} r */
function figureCells(r) {
  if (!r) return ['0', '–', '–', '–', '–'].map(figure => h('td', {class: 'dim'}, figure))
  return [h('td', {}, r.requests.toLocaleString('en')),
    h('td', {class: r.errors ? 'bad' : null}, r.errors.toLocaleString('en'),
      r.errors > 0 && ` (${round(100 * r.errors / r.requests)} %)`),
    [formatTime(r.mean_ms), formatBound(r.p50_ms), formatBound(r.p99_ms)].map(t => h('td', {}, t))]
}

/**
 * trafficTable groups the versions by the kind of event. A running version always has a row: one
 * that gets no requests must not look like one without errors.
 * @param {string} worker
 * @param {import('./drafts.js').Split} split
 * @param {Traffic} traffic
 * @returns {HTMLElement[]}
 */
export function trafficTable(worker, split, {rows, uncounted}) {
  const own = rows.filter(r => r.worker === worker)
  const groups = [...new Set(own.map(r => r.kind))].map(kind => {
    const found = new Map(own.filter(r => r.kind === kind).map(r => [r.version, r]))
    const versions = [...new Set([split.next, split.stable, ...found.keys()])].filter(Boolean)
    return h('tbody', {'data-kind': kind},
      h('tr', {}, h('th', {scope: 'rowgroup', colspan: 6}, kindNames[kind] ?? kind)),
      versions.map(id => {
        const share = shareOf(split, id), role = id === split.next ? 'new' : 'stable'
        return h('tr', {}, h('td', {}, text(id), ' ',
          h('small', {}, share === null ? 'retired' : `${role}, ${share} %`)),
        figureCells(found.get(id)))
      }))
  })
  const headings = ['Last 5 minutes', 'Count', 'Errors', 'Mean', 'p50', 'p99']
  return [groups.length ? h('table', {},
    h('thead', {}, h('tr', {}, headings.map(name => h('th', {scope: 'col'}, name)))), groups) :
    h('p', {class: 'dim'}, 'No requests were counted in the last 5 minutes.'),
  uncounted.length && h('p', {class: 'system'}, `The counts leave out ${uncounted.length} of the ` +
    'nodes and gateways.')].filter(Boolean)
}
