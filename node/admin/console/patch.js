// Changes only those nodes of a page that differ. Replacing the others would take the focus, the
// selection and the scroll position away.
import {copyHandlers, flatten} from './dom.js'

/** @param {Node} node */
const keyOf = node => node instanceof Element ? node.getAttribute('data-key') : null

/**
 * patch gives a box these children. It reuses the nodes that the box has, so handlers must not
 * refer to the elements that were passed. An element with data-key stands for one thing, such as a
 * row: only an element with the same key takes its place.
 * @param {Element} box
 * @param {...unknown} children as h takes them
 */
export function patch(box, ...children) {
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map()
  /** @param {Node} node */
  const kindOf = node => `${node.nodeName} ${keyOf(node) ??
    (node instanceof Element ? node.classList[0] : '')}`
  for (const node of box.childNodes) {
    const same = unused.get(kindOf(node))
    if (same) same.push(node)
    else unused.set(kindOf(node), [node])
  }

  const nodes = flatten(children).map((/** @type {unknown} */ child) => {
    const wanted = child instanceof Node ? child : new Text(String(child))
    const old = unused.get(kindOf(wanted))?.shift()
    if (old && old !== wanted) update(old, wanted)
    return old ?? wanted
  })
  for (const node of [...unused.values()].flat()) node.remove()

  let next = box.firstChild
  for (const node of nodes) {
    if (node === next) next = node.nextSibling
    else box.insertBefore(node, next)
  }
}

/**
 * @param {Node} old
 * @param {Node} wanted
 */
function update(old, wanted) {
  if (!(old instanceof Element && wanted instanceof Element)) {
    if (old.nodeValue !== wanted.nodeValue) old.nodeValue = wanted.nodeValue
    return
  }

  for (const name of new Set([...old.getAttributeNames(), ...wanted.getAttributeNames()])) {
    const value = wanted.getAttribute(name)
    if (value === old.getAttribute(name) || name === 'open') continue // the user opens details
    if (value === null) old.removeAttribute(name)
    // The policy of the pages allows no attribute "style".
    else if (name === 'style') /** @type {HTMLElement} */ (old).style.cssText = value
    else old.setAttribute(name, value)
  }
  copyHandlers(wanted, old)
  patch(old, [...wanted.childNodes])
}
