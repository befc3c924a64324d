// The choice of a class on the page of objects.
import {ask} from './api.js'
import {h, visible} from './dom.js'
import {keptOpen} from './state.js'

/** @param {string} name */
const address = name => '#/objects/' + encodeURIComponent(name)

/** @typedef {{class: string, stock?: boolean, script?: boolean}} Class */

const mostTried = 20 // classes that are asked for an object before the page opens

/** @type {(c: Class, signal: AbortSignal) => Promise<boolean>} */
const hasObjects = (c, signal) => ask('objects', {class: c.class, limit: 1, copy: true}, signal)
  .then(found => found.objects.length > 0, () => true)

/** @type {(classes: Class[], signal: AbortSignal) => Promise<Class>} */
async function firstInUse(classes, signal) {
  for (const c of classes.slice(0, mostTried)) {
    if (await hasObjects(c, signal)) return c
  }
  return classes[0]
}

/**
 * revealChosen scrolls the row of classes in a narrow window, and leaves the page where it is.
 * @param {HTMLElement} nav
 */
function revealChosen(nav) {
  const link = nav.querySelector('[aria-current]')?.getBoundingClientRect()
  const row = nav.getBoundingClientRect()
  if (link && link.right > row.right) nav.scrollLeft += link.left - row.left
}

/**
 * listClasses fills nav with links to the classes. It folds away stock classes that have no
 * objects. If no class is chosen, it goes to the first one that has any, those of Workers first.
 * @param {HTMLElement} nav
 * @param {string | undefined} chosen
 * @param {AbortSignal} signal
 */
export async function listClasses(nav, chosen, signal) {
  // A click changes the address a moment before it aborts the signal.
  const here = location.hash.split('?')[0]
  /** @param {Class} c */
  const open = c => {
    if (!signal.aborted && location.hash.split('?')[0] === here) location.replace(address(c.class))
  }
  /** @type {{classes: Class[], workflows?: Class[]}} */
  const {classes, workflows = []} = await ask('classes', {}, signal)
  classes.push(...workflows)
  if (chosen && !classes.some(c => c.class === chosen)) classes.push({class: chosen})
  /** @param {{class: string}} c */
  const link = c => h('a', {href: address(c.class),
    'aria-current': c.class === chosen ? 'page' : null}, visible(c.class))
  const own = classes.filter(c => !c.stock), stock = classes.filter(c => c.stock)
  if (!chosen && own.length) {
    const ordered = new Set([...own.filter(c => c.script), ...workflows, ...own])
    return open(await firstInUse([...ordered], signal))
  }
  nav.append(...own.map(link))
  revealChosen(nav)

  const has = await Promise.all(stock.map(c => c.class === chosen || hasObjects(c, signal)))
  if (signal.aborted) return
  const used = stock.filter((_, i) => has[i]), unused = stock.filter((_, i) => !has[i])
  if (!chosen && stock.length) return open(used[0] ?? stock[0])
  nav.append(...used.map(link))
  if (unused.length) {
    nav.append(h('details', keptOpen('unused'),
      h('summary', {}, `${unused.length} unused`), unused.map(link)))
  }
  revealChosen(nav)
}
