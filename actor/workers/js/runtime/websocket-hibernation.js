// The methods of DurableObjectState for WebSockets, and the events of all sockets.
import { encode } from "./encoding.js"
import { handlers, host, report, unsupported } from "./host.js"
import { contextOf, DurableObjectState } from "./objects.js"
import { badArgument, expose, isObject, wellFormed } from "./webidl.js"
import { ACCEPTED, FRESH, HIBERNATING, tableOf } from "./websocket-end.js"
import { endOf, newEnd } from "./websocket.js"

/**
 * @typedef {import("./host.js").Context} Context
 * @typedef {import("./websocket-end.js").End} End
 */

const MAX_TAGS = 10, MAX_TAG = 256, MAX_AUTOMATIC = 2048, MAX_TIMEOUT = 604_800_000

/** @type {(value: unknown) => boolean} */
let isPair

export class WebSocketRequestResponsePair {
  #request
  #response

  /**
   * @param {string} request
   * @param {string} response
   */
  constructor(request, response) {
    this.#request = wellFormed(request)
    this.#response = wellFormed(response)
  }

  static {
    isPair = (value) => isObject(value) && #request in value
  }

  get request() { return this.#request }
  get response() { return this.#response }
}

expose(WebSocketRequestResponsePair)

/**
 * Returns the end of a link. A socket from before the instance gets one only when it is needed.
 * @param {Context} context
 * @param {number} link
 * @param {string[]} [tags]
 */
function endAt(context, link, tags) {
  const { linked } = tableOf(context)
  let end = linked.get(link)
  if (end === undefined) {
    linked.set(link, end = newEnd())
    end.link = link
    end.use = HIBERNATING
    end.tags = tags ?? host.socketTags(link)
    end.attachment = undefined
  }
  return end
}

/**
 * @param {unknown} socket
 * @param {string} method
 */
function argument(socket, method) {
  const end = endOf(socket)
  if (end === undefined) throw badArgument("DurableObjectState", method, 1, "WebSocket")
  return end
}

/** @param {unknown} given */
function distinctTags(given) {
  if (!Array.isArray(given)) throw badArgument("DurableObjectState", "acceptWebSocket", 2, "Array")
  /** @type {string[]} */
  const tags = []
  for (const tag of given.map(wellFormed)) {
    if (tags.length === MAX_TAGS) {
      throw new Error(`a Hibernatable WebSocket cannot have more than ${MAX_TAGS} tags`)
    }
    if (isLonger(tag, MAX_TAG)) {
      throw new Error(`"${tag}" is longer than the max tag length (${MAX_TAG} characters).`)
    }
    if (!tags.includes(tag)) tags.push(tag)
  }
  return tags
}

/**
 * @param {string} text
 * @param {number} bytes
 */
const isLonger = (text, bytes) => text.length * 3 > bytes && encode(text).length > bytes

/** @param {any} state */
const numberOf = (state) => contextOf(state).number

Object.assign(DurableObjectState.prototype, {
  /**
   * @this {DurableObjectState}
   * @param {unknown} socket
   * @param {string[]} [tags]
   */
  acceptWebSocket(socket, tags = []) {
    const end = argument(socket, "acceptWebSocket")
    if (contextOf(this).isFacet) {
      throw unsupported("ctx.acceptWebSocket in a facet",
        "call the socket's accept(), or let the root accept it")
    }
    if (end.use === ACCEPTED || end.use === HIBERNATING) {
      throw new Error("Cannot call `acceptWebSocket()` if the WebSocket was already accepted via " +
        "`accept()`")
    }
    if (end.peer?.use !== FRESH) {
      throw new Error("Cannot call `acceptWebSocket()` on this WebSocket because its pair has " +
        "already been accepted or used in a Response.")
    }
    end.tags = distinctTags(tags)
    end.accept(HIBERNATING, true)
    tableOf(contextOf(this)).hibernating.add(end)
  },

  /**
   * @this {DurableObjectState}
   * @param {string} [tag]
   */
  getWebSockets(tag = undefined) {
    const context = contextOf(this), table = tableOf(context)
    const older = host.socketsUnlisted(context.number)
    if (older !== null) {
      table.hibernating = new Set([...older.map(([link, tags]) => endAt(context, link, tags)),
        ...table.hibernating])
    }
    const found = []
    if (tag === undefined) {
      for (const end of table.hibernating) found.push(end.socket)
      return found.reverse() // as workerd
    }
    tag = wellFormed(tag)
    for (const end of table.hibernating) if (end.tags?.includes(tag)) found.push(end.socket)
    return found
  },

  /** @param {unknown} socket */
  getTags(socket) {
    const { use, tags } = argument(socket, "getTags")
    if (use === HIBERNATING) return [...tags ?? []]
    throw new Error(use === ACCEPTED ? "only hibernatable websockets can have tags."
      : "you must call 'acceptWebSocket()' before attempting to access the tags of a WebSocket.")
  },

  /** @param {WebSocketRequestResponsePair} [pair] */
  setWebSocketAutoResponse(pair = undefined) {
    if (pair === undefined) return void host.setAutoResponse(numberOf(this))
    if (!isPair(pair)) {
      throw badArgument("DurableObjectState", "setWebSocketAutoResponse", 1,
        "WebSocketRequestResponsePair")
    }
    for (const [name, text] of [["Request", pair.request], ["Response", pair.response]]) {
      if (isLonger(text, MAX_AUTOMATIC)) {
        throw new RangeError(`${name} cannot be larger than ${MAX_AUTOMATIC} bytes. A ` +
          `${name.toLowerCase()} of size ${encode(text).length} was provided.`)
      }
    }
    host.setAutoResponse(numberOf(this), pair.request, pair.response)
  },

  getWebSocketAutoResponse() {
    const pair = host.autoResponse(numberOf(this))
    return pair && new WebSocketRequestResponsePair(pair[0], pair[1])
  },

  /** @param {unknown} socket */
  getWebSocketAutoResponseTimestamp(socket) {
    const at = host.socketAnswered(argument(socket, "getWebSocketAutoResponseTimestamp").link)
    return at ? new Date(at) : null
  },

  /** @param {number} [ms] */
  setHibernatableWebSocketEventTimeout(ms = 0) {
    if (ms < 0) {
      throw new TypeError("The value cannot be converted because it is negative and this API " +
        "expects a positive number.")
    }
    if (ms > MAX_TIMEOUT) throw new Error(`Event timeout should not exceed ${MAX_TIMEOUT} ms.`)
    host.setSocketTimeout(numberOf(this), ms | 0)
  },

  getHibernatableWebSocketEventTimeout() {
    return host.socketTimeout(numberOf(this)) || null
  },
})

/** @param {unknown} error */
function rethrow(error) {
  report(error)
  throw error
}

const nothing = () => null

/**
 * Returns a handler that logs its own exception, because its event may have ended by then.
 * @template A, [B=void] @param {(end: End, a: A, b: B) => any} handle
 * @returns {(context: Context, link: number, a: A, b: B) => unknown}
 */
const logging = (handle) => (context, link, a, b) => {
  try {
    const result = handle(endAt(context, link), a, b)
    if (typeof result?.then !== "function") return null
    return Promise.resolve(result).then(nothing, rethrow)
  } catch (e) {
    rethrow(e)
  }
}

handlers.socketMessage = logging((end, data) => end.received(data))
handlers.socketClosed = logging((end, code, reason) => end.closed(code, reason))
handlers.socketGone = (context, link) => tableOf(context).linked.get(link)?.forget()
