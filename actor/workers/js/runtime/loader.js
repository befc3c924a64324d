// The binding of a Worker loader: see loader.go. This module loads only if the Worker has one.
import { current, describe, host, nextNumber, origins, warnOnce } from "./host.js"
import { packCode, readLimits, readObject } from "./loader-code.js"
import { makeClass } from "./object-class.js"
import { ServiceStub, TARGET } from "./rpc-classes.js"
import { bindService } from "./services.js"
import { packProps } from "./values.js"
import { expose, INTERNAL, internalOnly } from "./webidl.js"

/** @typedef {import("./border.js").Native} Native */

/** @param {any} options */
function readOptions(options) {
  const props = readObject(options?.props, "props", "EntrypointOptions")
  return { props, limits: readLimits(options?.limits, "EntrypointOptions") }
}

/** Go frees the Worker when no stub has its handle, so none of them may be part of a cycle. */
class WorkerStub {
  #number
  #handle

  /** @param {unknown} key @param {number} number @param {Native} handle */
  constructor(key, number, handle) {
    internalOnly(key)
    this.#number = number
    this.#handle = handle
  }

  /** @param {string | null} [name] @param {unknown} [options] */
  getEntrypoint(name = undefined, options = undefined) {
    const { props, limits } = readOptions(options)
    const text = props === undefined ? ""
      : "=" + host.textFromBytes(host.encodeMessage(packProps(props)), "base64")

    // See loader_call.go.
    /** @type {any} */
    const service =
      bindService(`\r${this.#number} ${limits.join(" ")}\n${text}\n${name ?? "default"}`)
    service[TARGET].handle = this.#handle
    return service
  }

  /** @param {string | null} [name] @param {unknown} [options] */
  getDurableObjectClass(name = undefined, options = undefined) {
    const { props, limits } = readOptions(options)
    if (limits.some(Boolean)) {
      warnOnce("The option limits of getDurableObjectClass is ignored; set limits in the code")
    }
    return makeClass(`${name ?? "default"}`, props, this.#handle)
  }
}

/**
 * Gives Go the code that the callback of get returns, or its exception.
 * @param {Native} handle @param {() => unknown} getCode
 */
async function supplyLater(handle, getCode) {
  try {
    await undefined
    host.supplyCode(handle, packCode(await getCode()))
  } catch (/** @type {any} */ thrown) {
    host.failCode(handle, null, ...describe(thrown), origins.get(thrown))
  }
}

class WorkerLoader {
  #name

  /** @param {unknown} key @param {string} name of the binding */
  constructor(key, name) {
    internalOnly(key)
    this.#name = name
  }

  /** @param {unknown} code */
  load(code) {
    const packed = packCode(code), number = nextNumber()
    const handle = host.openWorker(number, this.#name, null)
    host.supplyCode(handle, packed)
    return new WorkerStub(INTERNAL, number, handle)
  }

  /** @param {unknown} id @param {() => unknown} getCode */
  get(id, getCode) {
    if (typeof getCode !== "function") {
      throw new TypeError(
        "Failed to execute 'get' on 'WorkerLoader': parameter 2 is not of type 'function'.")
    }
    const number = nextNumber()
    const handle = host.openWorker(number, this.#name, id == null ? null : `${id}`)
    if (host.needsCode(handle)) {
      // Other requests may wait for the code, so this one must not end without it.
      const supplied = supplyLater(handle, getCode)
      current.waitUntil?.(supplied)
    }
    return new WorkerStub(INTERNAL, number, handle)
  }
}

// As stubs without an address, they can be neither stored nor passed on.
for (const { prototype } of [WorkerLoader, WorkerStub]) {
  Object.setPrototypeOf(prototype, ServiceStub.prototype)
}
expose(WorkerLoader, WorkerStub)

/** @param {string} name */
export const bind = (name) => new WorkerLoader(INTERNAL, name)
