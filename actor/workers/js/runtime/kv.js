// KV bindings. The class in actor/workers/stores/kv checks most limits; the texts are Cloudflare's.
import { Source, chunkBytes, takeForStore, takeInlet } from "./body.js"
import { bytesOf, concat, decode, encode, isBufferSource } from "./encoding.js"
import { Turn } from "./store.js"
import { ReadableStream } from "./streams.js"
import { badArgument, expose, isObject, wellFormed } from "./webidl.js"

/** @typedef {import("./store.js").Store} Store */
/** @typedef {{value?: Uint8Array<ArrayBuffer>, metadata?: string}} Entry */

const MAX_VALUE = 25 << 20, MIN_TTL = 60, MIN_CACHE_TTL = 30

/** The statuses of the class's refusals. */
const statuses = new Map([["invalid", 400], ["too-large", 413], ["key-too-long", 414]])

/** @param {string} verb @param {number} status @param {string} text */
const refuse = (verb, status, text) => new Error(`KV ${verb} failed: ${status} ${text}`)

/** Returns a handler for the error of a call. @param {string} verb */
const rethrowAs = (verb) => (/** @type {any} */ error) => {
  const status = statuses.get(error?.code)
  throw status ? refuse(verb, status, error.message) : error
}

/** @param {string} method @param {number} position @param {string} type */
const refuseArgument = (method, position, type) =>
  badArgument("KvNamespace", method, position, type)

/** @param {unknown} name */
function toKey(name) {
  const key = wellFormed(name)
  if (key === "") throw new TypeError("Key name cannot be empty.")
  if (key === "." || key === "..") throw new TypeError(`"${key}" is not allowed as a key name.`)
  return key
}

/** @param {any} value */
function toInteger(value) {
  const number = Number.isFinite(+value) ? Math.trunc(+value) : 0
  if (number !== (number | 0)) {
    throw new TypeError(
      "Value out of range. Must be between -2147483648 and 2147483647 (inclusive).")
  }
  return number | 0
}

/** Returns the type in the options of a read. @param {string} verb @param {any} options */
function readType(verb, options) {
  if (!isObject(options)) return `${options ?? "text"}`
  const { type = "text", cacheTtl = MIN_CACHE_TTL } = options, seconds = toInteger(cacheTtl)
  if (seconds < MIN_CACHE_TTL) {
    throw refuse(verb, 400,
      `Invalid cache_ttl of ${seconds}. Cache TTL must be at least ${MIN_CACHE_TTL}.`)
  }
  return `${type}`
}

/** @param {Entry} entry @param {string} type */
function convertValue({ value = new Uint8Array() }, type) {
  if (type === "text") return decode(value, true)
  if (type === "json") return JSON.parse(decode(value, true))
  if (type === "arrayBuffer") return value.buffer
  if (type === "stream") return new Source(value).open()
  throw new TypeError(
    'Unknown response type. Possible types are "text", "arrayBuffer", "json", and "stream".')
}

/** @param {Entry | null} entry */
const parseMetadata = (entry) => entry?.metadata ? JSON.parse(entry.metadata) : null

/** @param {Store} store @param {any[]} args @param {boolean} withMetadata */
async function getValues(store, args, withMetadata) {
  if (args.length < 1) {
    throw refuseArgument(withMetadata ? "getWithMetadata" : "get", 1, "string or Array")
  }
  if (Array.isArray(args[0])) return getSeveral(store, args[0], args[1], withMetadata)
  const key = toKey(args[0]), type = readType("GET", args[1])
  const entry = (await store.read("Get", [key]).catch(rethrowAs("GET")))[0]
  const value = entry && convertValue(entry, type)
  return withMetadata ? { value, metadata: parseMetadata(entry), cacheStatus: null } : value
}

/** @param {Store} store @param {any[]} names @param {any} options @param {boolean} withMetadata */
async function getSeveral(store, names, options, withMetadata) {
  const keys = Array.from(names, wellFormed), type = readType("GET_BULK", options)
  if (type !== "text" && type !== "json") {
    throw refuse("GET_BULK", 400, `"${type}" is not a valid type. Use "json" or "text"`)
  }
  const entries = await store.read("Get", keys).catch(rethrowAs("GET_BULK"))
  try {
    return new Map(keys.map((key, i) => {
      const entry = entries[i], value = entry && convertValue(entry, type)
      return [key, entry && withMetadata ? { value, metadata: parseMetadata(entry) } : value]
    }))
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw refuse("GET_BULK", 400,
      "At least one of the requested keys corresponds to a non-json value")
  }
}

/** Returns the fields of an entry that the options of put give. @param {any} options */
function readPutOptions(options) {
  if (!isObject(options)) throw refuseArgument("put", 3, "PutOptions")
  const metadata = JSON.stringify(options.metadata ?? undefined) ?? ""
  if (options.expirationTtl !== undefined) {
    const ttl = toInteger(options.expirationTtl)
    if (ttl > 0) return { metadata, ttl }
    throw refuse("PUT", 400,
      `Invalid expiration_ttl of ${ttl}. Please specify integer greater than 0.`)
  }
  if (options.expiration === undefined) return { metadata }
  const expiration = toInteger(options.expiration), now = Math.floor(Date.now() / 1000)
  // On Cloudflare the clock stands still while code runs. Here a second may have begun since the
  // program has added MIN_TTL to the time.
  if (expiration >= now + MIN_TTL - 1) return { metadata, expiration }
  throw refuse("PUT", 400, `Invalid expiration of ${expiration}. ` + (expiration > now
    ? `Expiration times must be at least ${MIN_TTL} seconds in the future.`
    : "Please specify integer greater than the current number of seconds since the UNIX epoch."))
}

/** @param {number} length */
function checkLength(length) {
  if (length > MAX_VALUE) {
    throw refuse("PUT", 413, `Value length of ${length} exceeds limit of ${MAX_VALUE}.`)
  }
}

/** @param {unknown} value */
function toBytes(value) {
  if (!isObject(value)) return encode(`${value}`)
  if (isBufferSource(value)) return bytesOf(value)
  throw new TypeError("KV put() accepts only strings, ArrayBuffers, ArrayBufferViews, and " +
    "ReadableStreams as values.")
}

/** Reads a value, and cancels its stream once it is too long. @param {ReadableStream} stream */
async function readStream(stream) {
  if (stream.locked) throw new TypeError("The ReadableStream has been locked to a reader.")
  const reader = takeForStore(stream).getReader(), parts = []
  try {
    for (let next, length = 0; !(next = await reader.read()).done;) {
      const bytes = typeof next.value === "string" ? encode(next.value) : chunkBytes(next.value)
      checkLength(length += bytes.length)
      parts.push(new Uint8Array(bytes)) // a source may fill its buffer again
    }
  } catch (error) {
    reader.cancel(error).catch(() => {})
    throw error
  }
  return concat(parts)
}

/** @param {import("./inlet.js").Inlet} inlet @param {Turn} turn */
async function readInlet(inlet, turn) {
  try {
    checkLength(inlet.length)
    return (await inlet.read(false, turn))[0]
  } finally {
    inlet.close()
  }
}

class KvNamespace {
  #store

  /** @param {Store} store */
  constructor(store) {
    this.#store = store
  }

  /** @param {...any} args a key or an array of keys, and a type or options */
  get(...args) {
    return getValues(this.#store, args, false)
  }

  /** @param {...any} args as for get */
  getWithMetadata(...args) {
    return getValues(this.#store, args, true)
  }

  /** @param {unknown} name @param {unknown} content @param {unknown} [options] */
  async put(name, content, options) {
    if (arguments.length < 2) throw refuseArgument("put", 2, "string or Object")
    const key = toKey(name), fields = readPutOptions(options ?? {})
    const write = (/** @type {Uint8Array} */ value) => {
      checkLength(value.length)
      return this.#store.write("Put", [{ key, value, ...fields }]).catch(rethrowAs("PUT"))
    }
    const isStream = content instanceof ReadableStream, inlet = isStream && takeInlet(content)
    if (inlet) {
      const turn = new Turn(this.#store, MAX_VALUE + 1)
      await readInlet(inlet, turn).then(write).finally(() => turn.end())
    } else {
      await write(isStream ? await readStream(content) : toBytes(content))
    }
  }

  /** @param {unknown} name */
  async delete(name) {
    if (arguments.length < 1) throw refuseArgument("delete", 1, "string")
    await this.#store.write("Delete", [toKey(name)]).catch(rethrowAs("DELETE"))
  }

  /** @param {any} [options] */
  async list(options) {
    if (!isObject(options ??= {})) throw refuseArgument("list", 1, "ListOptions")
    const page = await this.#store.read("List", {
      prefix: wellFormed(options.prefix ?? ""),
      cursor: wellFormed(options.cursor ?? ""),
      limit: toInteger(options.limit),
    }).catch(rethrowAs("GET"))
    const keys = page.keys.map(describeKey), { cursor } = page
    return cursor ? { keys, list_complete: false, cursor, cacheStatus: null }
      : { keys, list_complete: true, cacheStatus: null }
  }
}
expose(KvNamespace)

/** @param {{name: string, expiration?: number, metadata?: string}} listed */
function describeKey({ name, expiration, metadata }) {
  /** @type {Record<string, unknown>} */
  const key = { name }
  if (expiration) key.expiration = expiration
  if (metadata) key.metadata = JSON.parse(metadata)
  return key
}

/** @param {Store} store */
export const bind = (store) => new KvNamespace(store)
