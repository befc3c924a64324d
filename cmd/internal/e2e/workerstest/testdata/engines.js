// The Worker of TestV8RolloutUnderKills: a chat whose every message also passes rich values through
// storage, a call and its socket's attachment. The rooms record who could read whose values.
/* global WebSocketPair */
import { DurableObject } from "cloudflare:workers"

/** Returns "v" on V8, which alone has WebAssembly, and "q" on QuickJS. */
function detectEngine() {
  try {
    return WebAssembly.validate(new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0])) ? "v" : "q"
  } catch {
    return "q"
  }
}

const engine = detectEngine()

function makeValue() {
  const shared = { list: [1, undefined, null] }, { buffer } = new Uint8Array([1, 2, 3, 4, 5, 255])
  const value = {
    map: new Map([[shared, new Set(["a", 2n])], [NaN, -0]]),
    dates: [new Date(1e12), new Date(-1)],
    numbers: [2n ** 100n, -(2n ** 64n), 0.1, 2 ** 53, -Infinity],
    bytes: [buffer, new Uint16Array(buffer, 2, 2), new DataView(buffer, 1, 3),
      new Float64Array([1.5, -0]), new BigInt64Array([-1n])],
    texts: ["\ud800", "a\udc00b", "😀", "é\0", ""],
    "\udfff": /a+\//giu,
    errors: [new RangeError("too \ud83d far"), new TypeError("wrong"), new Error("")],
    shared,
  }
  return Object.assign(value, { cycle: value })
}

/**
 * Spells a value out in ASCII, with its types and its shared parts.
 * @param {any} v
 * @param {unknown[]} seen
 * @returns {string}
 */
function describe(v, seen = []) {
  if (typeof v === "string") return `"${v.split("").map((c) => c.charCodeAt(0))}"`
  if (typeof v !== "object" || v === null) return `${typeof v} ${Object.is(v, -0) ? "-0" : v}`
  if (seen.includes(v)) return `#${seen.indexOf(v)}`
  seen.push(v)
  return `${v.constructor.name}(${listParts(v).map((part) => describe(part, seen))})`
}

/** @param {any} v */
function listParts(v) {
  if (v instanceof Date) return [v.getTime()]
  if (v instanceof RegExp || v instanceof Error) return [String(v)]
  if (v instanceof ArrayBuffer) return [...new Uint8Array(v)]
  if (ArrayBuffer.isView(v)) return [v.byteOffset, v.byteLength, v.buffer]
  if (v instanceof Set) return [...v]
  return (v instanceof Map ? [...v] : Object.entries(v)).flat()
}

const wanted = describe(makeValue())
const pack = () => ({ engine, value: makeValue() })

/**
 * Returns a line such as "storage q>v", followed by the fault if there is one.
 * @param {string} channel
 * @param {() => ReturnType<typeof pack>} read
 */
function judge(channel, read) {
  try {
    const parcel = read(), got = describe(parcel.value)
    return `${channel} ${parcel.engine}>${engine}${got === wanted ? "" : `: ${got} != ${wanted}`}`
  } catch (e) {
    return `${channel} on ${engine}: ${e}`
  }
}

export class Room extends DurableObject {
  sql = this.ctx.storage.sql
  made = this.sql.exec(`CREATE TABLE IF NOT EXISTS messages (text, version);
    CREATE TABLE IF NOT EXISTS readings (line PRIMARY KEY)`)

  /** @param {string} line */
  record(line) {
    this.sql.exec("INSERT OR IGNORE INTO readings VALUES (?)", line)
  }

  /** @param {string} text */
  store(text) {
    const { kv } = this.ctx.storage
    this.record(judge("storage", () => kv.get("parcel") ?? pack()))
    kv.put("parcel", pack())
    this.sql.exec("INSERT INTO messages VALUES (?, ?)", text, engine)
  }

  /**
   * @param {string} text
   * @param {ReturnType<typeof pack>} parcel
   */
  say(text, parcel) {
    this.record(judge("argument", () => parcel))
    this.store(text)
    return pack()
  }

  all() {
    return this.sql.exec("SELECT * FROM messages ORDER BY rowid").toArray()
  }

  readings() {
    return this.sql.exec("SELECT line FROM readings").toArray().map((row) => row.line)
  }

  fetch() {
    const pair = new WebSocketPair()
    this.ctx.acceptWebSocket(pair[1])
    pair[1].serializeAttachment(pack())
    return new Response(null, { status: 101, webSocket: pair[0] })
  }

  /**
   * @param {any} socket
   * @param {string} text
   */
  webSocketMessage(socket, text) {
    this.record(judge("attachment", () => socket.deserializeAttachment()))
    socket.serializeAttachment(pack())
    this.store(text)
    socket.send(JSON.stringify({ messages: [{ text }] }))
  }
}

export default {
  /**
   * @param {Request} request
   * @param {any} env
   */
  async fetch(request, env) {
    const { pathname, searchParams } = new URL(request.url)
    const room = env.ROOMS.getByName(request.url.match(/room\d+/)?.[0])
    if (request.method === "GET") return room.fetch(request)
    if (pathname !== "/say") return Response.json(await room[pathname.slice(1)]())
    const parcel = await room.say(searchParams.get("text"), pack())
    await room.record(judge("result", () => parcel))
    return new Response()
  },
}
