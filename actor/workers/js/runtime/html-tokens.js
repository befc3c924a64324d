// What the handlers of HTMLRewriter get. Each is a view of the token at which Go has stopped.
import { host } from "./host.js"
import { badArgument, expose, internalOnly, isObject } from "./webidl.js"

/**
 * One call of a handler.
 * @typedef {object} Visit
 * @property {import("./html-rewriter.js").Rewriting | null} rewriting null after the call
 * @property {number} changes how often it has changed attributes
 */

/** @typedef {{ html?: boolean } | null | undefined} Options */

/** @param {Visit} visit */
function findRewriting({ rewriting }) {
  if (rewriting) return rewriting
  throw new TypeError("This content token is no longer valid. Content tokens are only valid " +
    "during the execution of the relevant content handler.")
}

/** @type {(token: Token) => Visit} */
let visitOf

class Token {
  #visit

  /** @param {unknown} key @param {Visit} visit */
  constructor(key, visit) {
    internalOnly(key)
    this.#visit = visit
    const own = properties.get(new.target)
    if (own) Object.defineProperties(this, own)
  }

  static {
    visitOf = (token) => token.#visit
  }
}

/** @param {Token} token */
const nativeOf = (token) => findRewriting(visitOf(token)).native

// Arguments are converted before the token is checked, since toString can run any code.

/** @param {Token} token @param {import("./border.js").TokenField} field */
const read = (token, field, name = "") => host.readToken(nativeOf(token), field, name)

/** @param {Token} token @param {string} what @param {string} first */
const change = (token, what, first, second = "") =>
  host.changeToken(nativeOf(token), what, first, second)

/**
 * @template {Token} T
 * @param {T} token @param {string} method @param {unknown} content @param {Options} [options]
 */
function edit(token, method, content, options) {
  if (options != null && !isObject(options)) {
    throw badArgument(token.constructor.name, method, 2, "ContentOptions")
  }
  const html = !!options?.html, rewriting = findRewriting(visitOf(token))
  host.editToken(rewriting.native, method, rewriting.keepContent(content), html)
  return token
}

class AttributesIterator {
  #visit
  #changes
  #pairs

  /** @param {Token} element */
  constructor(element) {
    this.#pairs = read(element, "attributes").values()
    this.#visit = visitOf(element)
    this.#changes = this.#visit.changes
  }

  next() {
    findRewriting(this.#visit)
    if (this.#changes === this.#visit.changes) return this.#pairs.next()
    throw new Error("The attributes of this element have been modified during iteration. " +
      "You must create a new iterator after modifying attributes.")
  }
}

Object.setPrototypeOf(AttributesIterator.prototype,
  Object.getPrototypeOf(Object.getPrototypeOf([].values())))

/** A token that has a place in the document. */
class Node extends Token {
  /** @param {unknown} content @param {Options} [options] */
  before(content, options) { return edit(this, "before", content, options) }
  /** @param {unknown} content @param {Options} [options] */
  after(content, options) { return edit(this, "after", content, options) }
  /** @param {unknown} content @param {Options} [options] */
  replace(content, options) { return edit(this, "replace", content, options) }
  remove() { return edit(this, "remove", "") }
}

export class Element extends Node {
  get tagName() { return read(this, "name") }
  set tagName(name) { change(this, "name", `${name}`) }
  get attributes() { return new AttributesIterator(this) }
  get removed() { return read(this, "removed") }
  get namespaceURI() { return read(this, "namespace") }

  /** @param {string} name */
  getAttribute(name) { return read(this, "attribute", `${name}`) }
  /** @param {string} name */
  hasAttribute(name) { return read(this, "attribute", `${name}`) !== null }

  /** @param {string} name @param {string} value */
  setAttribute(name, value) {
    change(this, "setAttribute", `${name}`, `${value}`)
    visitOf(this).changes++
    return this
  }

  /** @param {string} name */
  removeAttribute(name) {
    change(this, "removeAttribute", `${name}`)
    visitOf(this).changes++
    return this
  }

  /** @param {unknown} content @param {Options} [options] */
  prepend(content, options) { return edit(this, "prepend", content, options) }
  /** @param {unknown} content @param {Options} [options] */
  append(content, options) { return edit(this, "append", content, options) }
  /** @param {unknown} content @param {Options} [options] */
  setInnerContent(content, options) { return edit(this, "setInnerContent", content, options) }
  removeAndKeepContent() { return edit(this, "removeAndKeepContent", "") }

  /** @param {unknown} handler takes the place of an earlier one */
  onEndTag(handler) {
    if (typeof handler !== "function") throw badArgument("Element", "onEndTag", 1, "function")
    const { native, endTagHandlers } = findRewriting(visitOf(this))
    endTagHandlers.set(host.watchEndTag(native), handler)
  }
}

export class EndTag extends Node {
  get name() { return read(this, "name") }
  set name(name) { change(this, "name", `${name}`) }
}

export class Comment extends Node {
  get text() { return read(this, "text") }
  set text(text) { change(this, "text", `${text}`) }
  get removed() { return read(this, "removed") }
}

export class Text extends Node {
  get text() { return read(this, "text") }
  get lastInTextNode() { return read(this, "last") }
  get removed() { return read(this, "removed") }
}

export class Doctype extends Token {
  get name() { return read(this, "doctype")[0] }
  get publicId() { return read(this, "doctype")[1] }
  get systemId() { return read(this, "doctype")[2] }
}

export class DocumentEnd extends Token {
  /** @param {unknown} content @param {Options} [options] */
  append(content, options) { return edit(this, "before", content, options) }
}

expose(AttributesIterator, Node, Element, EndTag, Comment, Text, Doctype, DocumentEnd)

/**
 * A token's accessors are its own, so that JSON.stringify and console.log show them. They have the
 * order that they have in workerd.
 * @type {Map<Function, PropertyDescriptorMap>}
 */
const properties = new Map([Element, EndTag, Comment, Text, Doctype].map((type) => [type,
  Object.fromEntries(Object.entries(Object.getOwnPropertyDescriptors(type.prototype))
    .filter(([, property]) => property.get).reverse())]))
