// Shows an object's failed alarm, and runs or discards it.
import {ask} from './api.js'
import {clip, date, h, note, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'

/**
 * Alarm is a part of the responses to "inspect" and "summaries".
 * @typedef {object} Alarm
 * @property {string} at
 * @property {string} [due]
 * @property {number} [failures]
 * @property {string} [failed_at] only if it is set aside
 * @property {string} [error]
 */

/**
 * failedAlarmView is empty unless the alarm is set aside. Only a second click discards it.
 * @param {string} object Class/key
 * @param {() => void} changed
 * @param {AbortSignal} signal
 * @returns {{element: HTMLElement, show: (alarm: Alarm | null) => void}}
 */
export function failedAlarmView(object, changed, signal) {
  const body = h('div', {}), offer = h('div', {class: 'offer'}), said = note()
  const attempt = keptDoubt('change of the alarm', said)
  let shown = ''

  /**
   * @param {string} operation
   * @param {string} success
   */
  async function change(operation, success) {
    offer.replaceChildren()
    tell(said, 'Waiting for the owner…')
    try {
      await attempt(() => ask(operation, {object}, signal))
      tell(said, success)
    } catch (e) {
      const {message} = /** @type {Error} */ (e)
      if (!signal.aborted) tell(said, visible(clip(message, 2000)), true)
    }
    changed()
  }
  const run = () => change('failed-alarm-run', 'The alarm was started. Events shows how it ends.')
  const discard = () => change('failed-alarm-drop', 'The alarm was discarded.')

  function propose() {
    tell(said, '')
    const cancel = h('button', {onclick: () => offer.replaceChildren()}, 'Cancel')
    offer.replaceChildren(h('p', {}, 'Discard the failed alarm? This cannot be undone.'),
      h('button', {class: 'main', onclick: discard}, 'Discard'), cancel)
    cancel.focus()
  }

  /** @param {Alarm} alarm */
  const describe = alarm => [
    h('h2', {}, 'Failed alarm'),
    h('p', {class: 'bad'}, `The alarm for ${date(alarm.at)} was set aside at ` +
      `${date(alarm.failed_at)}, and does not fire by itself.`),
    h('p', {}, h('span', {class: 'dim'}, 'Last error: '), text(alarm.error ?? '', '')),
    h('div', {class: 'bar'}, h('button', {class: 'run', onclick: run}, 'Run again'),
      h('button', {class: 'discard', onclick: propose}, 'Discard…')),
  ]

  return {
    element: h('div', {class: 'failed-alarm'}, body, offer, said),
    show(alarm) {
      const now = alarm?.failed_at ?? ''
      if (now === shown) return // the focus stays on its button
      shown = now
      offer.replaceChildren()
      body.replaceChildren(...alarm && now ? describe(alarm) : [])
    },
  }
}
