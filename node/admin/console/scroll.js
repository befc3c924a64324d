// Keeps the scroll positions of a page and of all boxes in it.
import {kept} from './state.js'

/** @typedef {Record<string, [left: number, top: number]>} Positions by the names of boxes */

/**
 * nameOf returns a box's number among those of its kind, and their selector.
 * @param {Element} box
 */
function nameOf(box) {
  const selector = [box.localName, ...box.classList].join('.')
  return `${[...document.querySelectorAll(selector)].indexOf(box)} ${selector}`
}

/** @param {string} name */
function findBox(name) {
  const [number, selector] = name.split(' ')
  return document.querySelectorAll(selector)[Number(number)]
}

/**
 * keepScrolling restores the positions while the page's content arrives, until the user takes over.
 * @param {HTMLElement} main
 * @param {AbortSignal} signal
 */
export function keepScrolling(main, signal) {
  const positions = kept('scroll', /** @type {Positions} */ ({}))
  const pending = new Map(Object.entries(positions.value))
  const growth = new MutationObserver(restore)

  function restore() {
    for (const [name, [left, top]] of pending) {
      const box = findBox(name)
      box?.scrollTo(left, top)
      if (box && Math.hypot(box.scrollLeft - left, box.scrollTop - top) < 2) pending.delete(name)
    }
    if (!pending.size) growth.disconnect()
  }

  function giveUp() {
    pending.clear()
    growth.disconnect()
    main.style.overflowAnchor = ''
  }

  main.scrollTo(0, 0)
  // Otherwise the browser would move the position with each part that arrives above it.
  if (pending.size) main.style.overflowAnchor = 'none'
  growth.observe(main, {childList: true, attributes: true, subtree: true})
  restore()

  signal.addEventListener('abort', giveUp)
  for (const type of ['wheel', 'pointerdown', 'keydown']) {
    addEventListener(type, giveUp, {signal, capture: true, passive: true})
  }
  main.addEventListener('scrollend', e => {
    const box = /** @type {Element} */ (e.target), name = nameOf(box)
    if (pending.has(name)) return
    positions.value = {...positions.value, [name]: [box.scrollLeft, box.scrollTop]}
  }, {signal, capture: true})
}
