// Keeps the parts of a page up to date.
import {pause, tell, visible} from './dom.js'
import {patch} from './patch.js'

/**
 * repeat calls refresh now, and then every ms while the tab is in sight. It shows failures in a
 * note of the part's own, so that the other parts of the page still work.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @param {HTMLElement} trouble
 * @param {() => Promise<void>} refresh
 */
export async function repeat(ms, signal, trouble, refresh) {
  while (!signal.aborted) {
    const problem = await refresh().then(() => '', e => visible(e.message))
    if (!signal.aborted) say(trouble, problem, true)
    await pause(ms)
    while (document.hidden && !signal.aborted) await pause(500)
  }
}

/**
 * say is tell, but a screen reader does not hear the same words again.
 * @type {(note: HTMLElement, words: string, bad?: boolean) => void}
 */
export function say(note, words, bad) {
  if (note.textContent !== words) tell(note, words, bad)
}

/** @type {WeakMap<Element, string>} */
const drawn = new WeakMap()

/**
 * redraw patches a box, unless it already shows that state.
 * @param {Element} box
 * @param {unknown} state
 * @param {() => unknown} draw returns children, as h takes them
 */
export function redraw(box, state, draw) {
  const json = JSON.stringify(state)
  if (drawn.get(box) === json) return
  drawn.set(box, json)
  patch(box, /** @type {any[]} */ ([draw()]).flat(9).filter(Boolean))
}
