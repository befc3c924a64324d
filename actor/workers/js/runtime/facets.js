// ctx.facets: see facet.go. This module loads at its first use.
import { encode } from "./encoding.js"
import { send } from "./fetch.js"
import { host, nextNumber, unsupported } from "./host.js"
import { bindMember, describeId, restoreId } from "./namespace.js"
import { describeClass } from "./object-class.js"
import { DurableObjectState } from "./objects.js"
import { FACET, ServiceStub, TARGET } from "./rpc-classes.js"
import { packThrown, unpack } from "./values.js"
import { badArgument, isObject, wellFormed } from "./webidl.js"

/** @typedef {import("./border.js").Native} Native */

const MAX_NAME = 256

/** @param {unknown} given */
function readName(given) {
  const name = wellFormed(given)
  if (name.length * 3 > MAX_NAME && encode(name).length > MAX_NAME) {
    throw new TypeError(`Facet name is too long (max ${MAX_NAME} characters).`)
  }
  return name
}

/** Returns the ID of a facet as Go carries it. @param {unknown} id */
const packId = (id) => JSON.stringify(describeId(id) ?? `${id}`)

/**
 * Returns the ctx of a facet's new instance.
 * @param {import("./host.js").Context} context
 * @param {import("./border.js").FacetStart} start
 */
export function makeState(context, [packed, props]) {
  const given = JSON.parse(packed)
  const id = Array.isArray(given) ? restoreId(/** @type {any} */ (given)) : given
  context.isFacet = true
  return new DurableObjectState(context, id,
    props === null ? {} : unpack(host.decodeMessage(props)))
}

/** What a stub calls. It is bound to a facet at its first use, when its key is read. */
class FacetTarget {
  cls = FACET
  plain = false
  stub = nextNumber()
  #context
  #parentId
  #name
  #start
  #key = ""
  /** Go keeps the facet, or why it has ended, as long as this lives. @type {Native | undefined} */
  #handle

  /**
   * @param {number} context
   * @param {unknown} parentId
   * @param {string} name
   * @param {() => unknown} start
   */
  constructor(context, parentId, name, start) {
    this.#context = context
    this.#parentId = parentId
    this.#name = name
    this.#start = start
  }

  /** Exceptions name the object in which they were thrown. */
  get text() {
    return `${this.#parentId}`
  }

  get key() {
    if (this.#handle === undefined) {
      const handle = host.openFacet(this.#context, this.#name)
      const [key, isFirst] = host.describeFacet(this.#context, handle)
      this.#handle = handle
      this.#key = key
      if (isFirst) this.#runStart(handle)
    }
    return this.#key
  }

  /** @param {Native} handle */
  async #runStart(handle) {
    await undefined
    try {
      const options = /** @type {any} */ (await this.#start.call(undefined))
      if (!isObject(options)) {
        throw new TypeError("Cannot initialize StartupOptions with required members from an " +
          "undefined or null value.")
      }
      const { class: given, id = this.#parentId } = /** @type {any} */ (options)
      const cls = describeClass(given)
      if (cls === undefined) {
        throw new TypeError("Incorrect type for the 'class' field on 'StartupOptions': the " +
          "provided value is not of type 'DurableObjectClass or LoopbackDurableObjectNamespace " +
          "or LoopbackColoLocalActorNamespace'.")
      }
      host.startFacet(this.#context, handle, cls.name, cls.props, packId(id), cls.worker)
    } catch (thrown) {
      host.failFacet(this.#context, handle, packThrown(thrown))
    }
  }
}

class FacetStub {
  /**
   * @this {any}
   * @param {any} input
   * @param {any} [init]
   */
  fetch(input, init = undefined) {
    return send(this[TARGET], input, init)
  }

  connect() {
    throw unsupported("connect")
  }
}

Object.defineProperty(FacetStub, "name", { value: "ServiceStub" })
Object.setPrototypeOf(FacetStub.prototype, ServiceStub.prototype)

/** Every name that a stub lacks is a member of the facet. @param {FacetTarget} target */
const makeStub = (target) => new Proxy(new FacetStub(), {
  get(/** @type {any} */ stub, name) {
    if (typeof name === "symbol") return name === TARGET ? target : stub[name]
    return name === "then" || name in stub ? stub[name] : bindMember(target, name)
  },
})

export class DurableObjectFacets {
  #context
  #id

  /**
   * @param {number} context
   * @param {unknown} id of the parent
   */
  constructor(context, id) {
    this.#context = context
    this.#id = id
  }

  /**
   * @param {string} name
   * @param {() => unknown} start
   */
  get(name, start) {
    if (typeof start !== "function") throw badArgument("DurableObjectFacets", "get", 2, "function")
    return makeStub(new FacetTarget(this.#context, this.#id, readName(name), start))
  }

  /**
   * @param {string} name
   * @param {unknown} reason
   */
  abort(name, reason) {
    host.abortFacet(this.#context, readName(name), packThrown(reason))
  }

  /** @param {string} name */
  delete(name) {
    host.deleteFacet(this.#context, readName(name))
  }

  clone() {
    throw unsupported("ctx.facets.clone", "copy the data through a method of the facet instead")
  }

  get [Symbol.toStringTag]() {
    return "DurableObjectFacets"
  }
}
