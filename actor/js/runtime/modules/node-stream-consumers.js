// node:stream/consumers.
import { Blob } from "../blob.js"
import { Buffer } from "./node-buffer.js"

/** @typedef {(stream: AsyncIterable<unknown>) => Promise<any>} Consumer */

/** @type {Consumer} */
export const blob = async (stream) => new Blob(await /** @type {any} */ (Array).fromAsync(stream))
/** @type {Consumer} */
export const arrayBuffer = async (stream) => (await blob(stream)).arrayBuffer()
/** @type {Consumer} */
export const buffer = async (stream) => Buffer.from(await arrayBuffer(stream))
/** @type {Consumer} */
export const text = async (stream) => (await blob(stream)).text()
/** @type {Consumer} */
export const json = async (stream) => JSON.parse(await text(stream))

export default { arrayBuffer, blob, buffer, json, text }
