// Tells an application's own errors from crashes and from the system's errors.
import {h} from './dom.js'

/**
 * Ending is how an event has ended.
 * @typedef {{outcome: string, code?: string}} Ending
 */

/**
 * Failure is an event that has failed, as the operations "summaries" and "failing" report it.
 * @typedef {Ending & {at: string, kind: string, method: string, error: string}} Failure
 */

const crashes = ['panic', 'aborted', 'constructor', 'quarantined']

/**
 * sortOf returns the CSS class of an ending.
 * @param {Ending} ending
 * @returns {'ok' | 'running' | 'own' | 'crash' | 'system'}
 */
export function sortOf({outcome, code}) {
  if (outcome === 'ok' || outcome === 'running') return outcome
  if (crashes.includes(code ?? outcome)) return 'crash'
  return (code ? code === 'application' : outcome === 'error') ? 'own' : 'system'
}

const meanings = {
  ok: null,
  running: 'It has run for more than a second, and has not ended yet',
  own: 'The method has returned an error',
  crash: 'The code of the object has crashed, or could not start',
  system: 'The system has refused or ended the event',
}

/**
 * badge shows an ending by word and shape as well as by colour.
 * @param {Ending} ending
 * @returns {HTMLElement}
 */
export function badge(ending) {
  const sort = sortOf(ending)
  const vague = ending.outcome === 'error' || sort === 'crash'
  const word = ending.code === 'application' ? 'app error' : vague && ending.code || ending.outcome
  return h('span', {class: 'badge ' + sort, title: meanings[sort]}, word)
}

/**
 * brief returns the text of an error without its last part, if that only repeats the object.
 * @param {string} error
 * @param {string} object Class/key
 */
export function brief(error, object) {
  const at = error.lastIndexOf(' [' + object)
  const rest = error.slice(at + 2 + object.length)
  return at > 0 && /^(, epoch \d+, token \d+)?\]$/.test(rest) ? error.slice(0, at) : error
}

/**
 * causeOf names the schedule, message, autostart or flow behind an event, or returns ''.
 * @param {{kind: string, schedule?: string, chain?: string[]}} event
 */
export function causeOf({kind, schedule, chain}) {
  if (kind === 'message') return `message from ${chain?.at(-1)}`
  if (kind === 'schedule') return `schedule ${schedule ?? ''}`
  return kind === 'autostart' || kind === 'flow' ? kind : ''
}
