// Warns of a change whose result is not known, so that nobody makes it twice.
import {Problem} from './api.js'
import {tell} from './dom.js'
import {kept} from './state.js'

/**
 * isInDoubt reports whether a request may have run in spite of this error.
 * @param {unknown} e
 */
export const isInDoubt = e => e instanceof Problem && (e.status === 0 || e.status >= 500)

/**
 * keptDoubt returns a function that makes a change. Unless its result is known, the note warns
 * after a reload or Back. The error's text is not kept, because it might quote a secret.
 * @param {string} what names the change, and is unique on its page
 * @param {HTMLElement} note
 * @returns {<T>(change: () => Promise<T>) => Promise<T>}
 */
export function keptDoubt(what, note) {
  const unsettled = kept('doubt ' + what, 0) // changes may overlap
  let pending = 0, isLost = false
  if (unsettled.value) tell(note, `The last ${what} has no known result. It may have run.`, true)

  return async change => {
    isLost &&= pending > 0
    unsettled.value = ++pending
    try {
      return await change()
    } catch (e) {
      const {name, status, message} = /** @type {Problem} */ (e)
      isLost ||= isInDoubt(e) || name === 'AbortError'
      throw isInDoubt(e) ? new Problem(status, `${message}. It may have run.`) : e
    } finally {
      unsettled.value = --pending + Number(isLost)
    }
  }
}
