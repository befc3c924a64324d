// How a Worker's objects take new code, and what has become of their work.
import {h} from './dom.js'

/**
 * @typedef {{code_update_strategy: {mode: string, max_delay?: number}, sockets: string,
 *   older_objects: number, cut_off: {remedy: string, instances: number, advice: string}[]}} Updates
 */

/** @type {(n: number, noun: string) => string} */
const countOf = (n, noun) => `${n.toLocaleString('en')} ${noun}${n === 1 ? '' : 's'}`

/**
 * @param {Updates} updates
 * @returns {HTMLElement[]}
 */
export function drawUpdates(updates) {
  const {code_update_strategy: {mode, max_delay: delay}, older_objects: older} = updates
  return [
    h('p', {class: 'dim'}, `Updates: ${mode}${delay ? ` for at most ${delay} s` : ''}. `,
      `Sockets: ${updates.sockets}.`),
    h('p', {class: older ? 'older system' : 'older dim'},
      `On older code: ${countOf(older, 'object')}.`),
    ...updates.cut_off.map(c => h('p', {class: 'cut'},
      h('span', {class: 'bad'},
        `Cut off with unfinished work: ${countOf(c.instances, 'instance')}.`),
      ` To avoid that, ${c.advice}.`))]
}
