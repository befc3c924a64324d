// The choice of a class on the page of objects.
import {ask} from './api.js'
import {h, visible} from './dom.js'

/** @param {string} name */
const address = name => '#/objects/' + encodeURIComponent(name)

/**
 * listClasses fills nav with links to the classes. It folds away stock classes that have no
 * objects. If no class is chosen, it goes to the first one.
 * @param {HTMLElement} nav
 * @param {string | undefined} chosen
 * @param {AbortSignal} signal
 */
export async function listClasses(nav, chosen, signal) {
  /** @type {{classes: {class: string, stock?: boolean}[], workflows?: {class: string}[]}} */
  const {classes, workflows = []} = await ask('classes', {}, signal)
  classes.push(...workflows)
  if (chosen && !classes.some(c => c.class === chosen)) classes.push({class: chosen})
  /** @param {{class: string}} c */
  const link = c => h('a', {href: address(c.class),
    'aria-current': c.class === chosen ? 'page' : null}, visible(c.class))
  const own = classes.filter(c => !c.stock), stock = classes.filter(c => c.stock)
  if (!chosen && own.length) return location.replace(address(own[0].class))
  nav.append(...own.map(link))

  const has = await Promise.all(stock.map(c => c.class === chosen ||
    ask('objects', {class: c.class, limit: 1, copy: true}, signal)
      .then(found => found.objects.length > 0, () => true)))
  if (signal.aborted) return
  const used = stock.filter((_, i) => has[i]), unused = stock.filter((_, i) => !has[i])
  if (!chosen && stock.length) return location.replace(address((used[0] ?? stock[0]).class))
  nav.append(...used.map(link))
  if (unused.length) {
    nav.append(h('details', {}, h('summary', {}, `${unused.length} unused`), unused.map(link)))
  }
}
