// Shows the progress of a rebalancing.
import {h, plural} from './dom.js'

/**
 * @typedef {object} Rebalancing
 * @property {{done: number, total: number}} replicas
 * @property {{done: number, total: number}} hand_overs
 * @property {number} [seconds_left]
 */

/** @param {number} [seconds] */
function describeTimeLeft(seconds) {
  if (!seconds) return 'time left unknown'
  const minutes = Math.round(seconds / 60)
  return `about ${seconds < 120 ? plural(seconds, 'second') : plural(minutes, 'minute')} left`
}

/** @param {Rebalancing} progress */
export function drawRebalancing(progress) {
  const {replicas, hand_overs: owners} = progress
  return h('p', {class: 'rebalancing'}, h('b', {}, 'Rebalancing '),
    h('meter', {min: 0, max: replicas.total + owners.total, value: replicas.done + owners.done,
      'aria-label': 'Finished moves'}),
    ` ${replicas.done} of ${plural(replicas.total, 'replica')} · ${owners.done} of ` +
    `${plural(owners.total, 'hand-over')} · ${describeTimeLeft(progress.seconds_left)}`)
}
