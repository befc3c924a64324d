// tldraw's own client, without a browser.
import { atom } from "@tldraw/state"
import { Store } from "@tldraw/store"
import { ClientWebSocketAdapter, TLSyncClient } from "@tldraw/sync-core"
import { createTLSchema } from "@tldraw/tlschema"
import WebSocket from "ws"
import { until } from "../harness.mjs"

Object.assign(globalThis, {
  WebSocket,
  window: Object.assign(new EventTarget(), { devicePixelRatio: 1 }),
  document: new EventTarget(),
  requestAnimationFrame: (/** @type {() => void} */ draw) => setTimeout(draw, 16),
  cancelAnimationFrame: clearTimeout,
})

/** @param {object} meta */
function makeShape(meta) {
  return {
    id: `shape:${crypto.randomUUID()}`, typeName: "shape", type: "group", parentId: "page:page",
    x: 1, y: 2, rotation: 0, index: "a1", isLocked: false, opacity: 1, props: {}, meta,
  }
}

/**
 * Joins a board, and waits until it is loaded.
 * @param {string} url
 */
export async function openBoard(url) {
  const store = new Store({ schema: createTLSchema(), props: { defaultName: "" } })
  const session = crypto.randomUUID()
  const socket = new ClientWebSocketAdapter(() => `${url}?session=${session}`)
  let loaded = false
  let closes = 0
  socket.onStatusChange(({ status }) => {
    if (status !== "online") closes++
  })
  const client = new TLSyncClient({
    store,
    socket,
    presence: atom("presence", null),
    onLoad: () => loaded = true,
    onSyncError: console.error,
  })
  await until(() => loaded)
  return {
    countShapes: () => store.allRecords().filter(record => record.typeName === "shape").length,
    countCloses: () => closes,
    draw: (length = 1, meta = {}) => store.put(Array.from({ length }, () => makeShape(meta))),
    close() {
      client.close()
      socket.close()
    },
  }
}
