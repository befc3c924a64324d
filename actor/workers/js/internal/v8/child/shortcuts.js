// Functions of a step that need no reply from Go while nothing can refuse them.
import { toBytes } from "./frames.js"
import { step } from "./marks.js"
import { compareBytes, fillRandom, makeUUID } from "./node.js"
import { makeStorage } from "./storage.js"

/** Go refuses no messages of a step below these sizes: see socket.go and budget.Small. */
const FREE_BYTES = 256 << 10, REPEATED_BYTES = 32 << 20, ACTION = 48

const MAX_RANDOM = 1 << 16, MAX_NAMES = 1000

/** The last message of the step, and at least the bytes that Go counts. @type {any} */
let last, sent = 0

/** So many calls of a step do not wait for Go. Their errors come in a later step. */
const MAX_POSTED_CALLS = 32, PAYLOAD = -3
let postedCalls = 0

export function endShortcuts() {
  postedCalls = 0
  last = undefined
  sent = 0
}

/**
 * @param {Record<string, Function>} go waits for the reply
 * @param {Record<string, Function>} post does not
 * @param {{ isAllowed(): boolean }} border
 */
export function makeShortcuts(go, post, { isAllowed }) {
  /** @type {Map<string, boolean>} */
  const methods = new Map()

  /** @param {number} link */
  function repeat(link) {
    if (last === undefined || (sent += ACTION) > REPEATED_BYTES || !isAllowed()) return false
    post.socketRepeat(link)
    return true
  }

  /** Go may call back for a payload. @param {string} name */
  const beginning = (name) => (/** @type {any[]} */ ...args) => {
    const waits = args.at(-1)?.[0] === PAYLOAD || !isAllowed() || ++postedCalls > MAX_POSTED_CALLS
    return (waits ? go : post)[name](...args)
  }

  return {
    ...makeStorage(go, post, (instance) => instance === step.instance && isAllowed()),
    call: beginning("call"),
    callStore: beginning("callStore"),
    socketRepeat: (/** @type {number} */ link) => repeat(link) || go.socketRepeat(link),
    /** @param {number} link @param {string | Uint8Array} data */
    socketSend(link, data) {
      const bytes = typeof data === "string" ? null : toBytes(data)
      if (bytes && typeof last === "object" && compareBytes(bytes, last) === 0 && repeat(link)) {
        return
      }
      sent += ACTION + (bytes?.length ?? 3 * data.length)
      ;(sent <= FREE_BYTES && isAllowed() ? post : go).socketSend(link, data)
      last = bytes ? new Uint8Array(bytes) : data
    },
    /** @param {string} name */
    namesCall(name) {
      if (methods.size > MAX_NAMES) methods.clear()
      return methods.get(name) ?? methods.set(name, go.namesCall(name)).get(name)
    },
    /** @param {number} size */
    randomBytes(size) {
      if (!(size >= 0 && size <= MAX_RANDOM && isAllowed())) return go.randomBytes(size)
      const bytes = new ArrayBuffer(size)
      fillRandom(new Uint8Array(bytes))
      return bytes
    },
    randomUUID: () => isAllowed() ? makeUUID() : go.randomUUID(),
  }
}
