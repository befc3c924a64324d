// Where WebSockets meet HTTP: see socket_dial.go for the side that asks, and socket_upgrade.go and
// socket_worker.go for the side that answers.
import { resultOf } from "./call.js"
import { upgrades } from "./fetch-exchange.js"
import { begin, current, handlers, host, nextNumber } from "./host.js"
import { load } from "./lazy.js"
import { cfText, headerLines } from "./request.js"
import { FRESH, HIBERNATING, RELEASED, tableOf } from "./websocket-end.js"
import { endOf, newEnd } from "./websocket.js"

/** @typedef {import("./websocket-end.js").End} End */

upgrades.open = (target, head) => {
  /** @type {Parameters<typeof host.openSocket>[3]} */
  const request = [head.method, head.url, headerLines(head), null, cfText(head)]
  if (current.waitUntil === undefined) {
    return load("./websocket-client.js").dialObject(target, request, head.signal)
  }
  return begin(host.openSocket, target.cls, target.key, request).then((reply) => {
    const [result, link, lingers] = reply
    const answer = resultOf(result)
    if (link !== 0) {
      const end = newEnd()
      end.link = link
      end.lingers = lingers
      answer[6] = end.socket
    }
    return answer
  })
}

// The Worker's result is a link. That of an object is a name, for which Go then has a link or none.
upgrades.pack = (context, socket) => {
  let end = /** @type {End} */ (endOf(socket))
  if (end.use !== FRESH) {
    throw new TypeError(end.use === RELEASED
      ? "Can't return WebSocket that was already used in a response."
      : `Can't return WebSocket in a Response after calling ${
        end.use === HIBERNATING ? "acceptWebSocket" : "accept"}().`)
  }
  if (end.connecting) throw new TypeError("Can't return WebSocket that is still connecting.")
  end.checkContext(context)
  end = end.relay()
  end.use = RELEASED
  if (context.waitUntil === undefined) {
    const name = nextNumber()
    tableOf(context).named.set(name, end)
    return name
  }
  if (end.peer === null) return end.link
  const link = host.localSocket()
  end.release(link)
  return link
}

/**
 * Takes the end that a response has named.
 * @param {import("./host.js").Context} context
 * @param {number} name
 */
function takeNamed(context, name) {
  const { named } = tableOf(context), end = named.get(name)
  if (end === undefined) throw new Error("The WebSocket of the response has ended.")
  named.delete(name)
  return end
}

// Ends an upgrade. oldest is the first one that the object has not answered.
handlers.socketUpgraded = (context, name, link, oldest) => {
  if (name !== null) takeNamed(context, name).release(link)
  const { unnamed } = tableOf(context)
  for (const [end, upgrade] of unnamed) {
    if (upgrade >= oldest) break
    unnamed.delete(end)
    if (end.peer?.use === FRESH) end.peer.abandon()
  }
}

// See awaitGate in socket_client_write.go.
handlers.socketRetry = (_, inlet) => host.retryServer(inlet)

handlers.socketUnwanted = (context, name, why) => {
  takeNamed(context, name).abandon()
  throw new TypeError(why)
}
