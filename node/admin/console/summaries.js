// The columns of the list of objects: size, alarm and last error.
import {ask} from './api.js'
import {date, h, pause, size, text, visible} from './dom.js'
import {badge, brief} from './outcome.js'

/**
 * @typedef {object} Summary
 * @property {number} keys
 * @property {number} bytes
 * @property {boolean} [partial]
 * @property {number} [database]
 * @property {import('./alarm.js').Alarm} [alarm]
 * @property {boolean} [alarm_held]
 * @property {boolean} [held_copy]
 * @property {import('./outcome.js').Failure} [last_error]
 */

const most = 100 // objects in one request
const kept = 2000 // summaries that are remembered
const fresh = 3000 // milliseconds before one is asked for again

/** Summaries keeps the summaries of the objects that are in sight up to date. */
export class Summaries {
  /** @type {string[]} each Class/key */
  inSight = []
  /** @type {Map<string, {summary?: Summary, until: number}>} */
  #known = new Map()

  /**
   * @param {() => void} changed
   * @param {AbortSignal} signal
   */
  constructor(changed, signal) {
    this.#follow(changed, signal)
  }

  /**
   * @param {() => void} changed
   * @param {AbortSignal} signal
   */
  async #follow(changed, signal) {
    for (; !signal.aborted; await pause(100)) {
      const began = performance.now()
      const objects = this.inSight.filter(o => (this.#known.get(o)?.until ?? 0) <= began)
        .slice(0, most)
      if (document.hidden || !objects.length) continue
      // The list is of use without them, so a failure only leaves the cells empty.
      const found = await ask('summaries', {objects}, signal).catch(() => null)
      const now = performance.now()
      // Objects that are slow to count are asked for less often.
      const until = now + Math.min(Math.max(fresh, 30 * (now - began)), 10 * fresh)
      let news = false
      for (const o of objects) {
        const summary = found?.summaries[o]
        news ||= JSON.stringify(summary) !== JSON.stringify(this.#known.get(o)?.summary)
        this.#known.delete(o)
        this.#known.set(o, {summary, until})
      }
      for (const oldest of this.#known.keys()) {
        if (this.#known.size <= kept) break
        this.#known.delete(oldest)
      }
      if (news) changed()
    }
  }

  /**
   * cells returns the three cells of an object. They are empty while nothing is known of it.
   * @param {string} object
   * @returns {HTMLElement[]}
   */
  cells(object) {
    const s = this.#known.get(object)?.summary
    if (!s) return ['size', 'alarm', 'last'].map(name => h('span', {class: name}))
    const e = s.last_error
    const error = e && `${e.method}: ${brief(e.error, object)}`
    return [
      h('span', {class: 'size'}, s.partial && '> ', size(s.bytes + (s.database ?? 0))),
      h('span', {class: 'alarm'}, alarm(s)),
      h('span', {class: 'last', title: e && `${date(e.at)} ${visible(error)}`},
        e ? [badge(e), ' ', text(error, '')] : none()),
    ]
  }
}

const none = () => h('span', {class: 'dim'}, '–')

/** @param {Summary} s */
function alarm({alarm, alarm_held, held_copy}) {
  if (held_copy) return h('span', {class: 'system'}, 'held copy')
  if (!alarm) return none()
  if (alarm.failed_at) return h('span', {class: 'system'}, 'failed, set aside')
  const trouble = alarm_held ? 'held by an import' :
    alarm.failures ? `failed ${alarm.failures}×` : alarm.due && 'retry'
  return [trouble && h('span', {class: 'system'}, trouble, ' · '), date(alarm.due ?? alarm.at)]
}
