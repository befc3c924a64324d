// What node:stream learns of a Web stream without locking it.
import { Latch } from "../streams-promise.js"
import { sourceOf } from "../streams-readable.js"
import { sinkOf } from "../streams-writable.js"
import { wrongType } from "./node-errors.js"

/** @param {unknown} web @returns {any} undefined for the stream of a polyfill */
const insideOf = (web) => sourceOf(web) ?? sinkOf(web)

/** @param {unknown} web */
export function describeStream(web) {
  const { state, disturbed = false } = insideOf(web) ?? {}
  return { open: state === "readable" || state === "writable", errored: state === "errored",
    disturbed }
}

/** @param {unknown} web @returns {Promise<void>} */
export function whenClosed(web) {
  const inside = insideOf(web)
  if (!inside) throw wrongType("stream", "ReadableStream or WritableStream", web)
  if (inside.state === "closed") return Promise.resolve()
  if (inside.state === "errored") return Promise.reject(inside.error)
  return (inside.outcome ??= new Latch()).promise
}

/** @param {unknown} web @param {unknown} error */
export const breakStream = (web, error) => insideOf(web)?.fail(error)
