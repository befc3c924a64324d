// node:stream/consumers.
import { Blob } from "../blob.js"
import { Buffer } from "./node-buffer.js"
import { Loop } from "./node-stream-loop.js"

/** @typedef {(stream: AsyncIterable<unknown>) => Promise<any>} Consumer */

/** @param {any} stream @param {(chunk: unknown) => unknown} convert @returns {Promise<any[]>} */
async function gather(stream, convert = (chunk) => chunk) {
  const loop = new Loop(stream), all = []
  try {
    while (loop.took(await loop.next())) all.push(convert(loop.value))
  } finally {
    if (loop.open) await loop.close()
  }
  return all
}

/** @type {Consumer} */
export const blob = async (stream) => new Blob(await gather(stream))
/** @type {Consumer} */
export const arrayBuffer = async (stream) => (await blob(stream)).arrayBuffer()
/** @type {Consumer} */
export const buffer = async (stream) => Buffer.from(await arrayBuffer(stream))
/** @type {Consumer} */
export const text = async (stream) => {
  const decoder = new TextDecoder(), parts = await gather(stream, (/** @type {any} */ chunk) =>
    typeof chunk === "string" ? chunk : decoder.decode(chunk, { stream: true }))
  return parts.join("") + decoder.decode()
}
/** @type {Consumer} */
export const json = async (stream) => JSON.parse(await text(stream))

export default { arrayBuffer, blob, buffer, json, text }
