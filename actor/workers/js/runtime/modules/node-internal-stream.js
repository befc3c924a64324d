// node:stream in the stored bundles whose shim calls one of the exports. Those that
// have the package readable-stream keep its classes, from which their own code inherits.
import { load } from "../lazy.js"
import { inheritTransform } from "./node-stream-lazy.js"

/** @typedef {import("./node-errors.js").Fn} Fn */

/** Adds the functions that the package readable-stream lacks. @param {any} Stream */
export function completeStream(Stream) {
  const { Duplex, Writable } = Stream
  /** @type {(to: object, functions: Record<string, Fn>) => void} */
  const add = Object.assign

  for (const Type of [Stream.Readable, Writable, Duplex]) {
    for (const name of ["fromWeb", "toWeb"]) {
      Type[name] = (/** @type {unknown[]} */ ...args) => {
        load("./modules/node-stream-adapters.js").addAdapters(Stream)
        return Type[name](...args)
      }
    }
  }

  // The package is Node 18's code. Since then, destroying a Duplex calls back its queued writes,
  // and the callback of end gets null for success.
  const { destroy, end } = Writable.prototype
  for (const { prototype } of [Duplex, Writable]) {
    add(prototype, {
      destroy,
      end(...args) {
        return end.apply(this, args.map((arg) =>
          typeof arg === "function" ? (error = null) => arg(error) : arg))
      },
    })
  }

  add(Stream, {
    _isArrayBufferView: ArrayBuffer.isView,
    duplexPair: (options) => load("./modules/node-stream-duplex.js").makePair(Duplex, options),
  })
  Stream.setDefaultHighWaterMark?.(false, 64 * 1024) // as since Node 22
  inheritTransform(Stream.Transform)
  return Stream
}

/** Returns node:stream for a bundle without the package. */
export const makeStreamStandIn = () => load("./modules/node-stream.js").default
