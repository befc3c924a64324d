import {
  DurableObjectSqliteSyncWrapper, SQLiteSyncStorage, TLSocketRoom,
} from "@tldraw/sync-core"
import { createTLSchema } from "@tldraw/tlschema"
import { DurableObject } from "cloudflare:workers"
import { readRelease, withRelease } from "../release.js"

const schema = createTLSchema()

export class Board extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env)
    ctx.setWebSocketAutoResponse(
      new WebSocketRequestResponsePair('{"type":"ping"}', '{"type":"pong"}'))
    this.room = new TLSocketRoom({
      schema,
      clientTimeout: Infinity,
      storage: new SQLiteSyncStorage({ sql: new DurableObjectSqliteSyncWrapper(ctx.storage) }),
      // A timer calls this after five quiet seconds. Until then, a session is only in memory.
      onSessionSnapshot(sessionId, snapshot) {
        ctx.getWebSockets(sessionId)[0]?.serializeAttachment({ sessionId, snapshot })
      },
    })
    for (const socket of ctx.getWebSockets()) {
      const saved = socket.deserializeAttachment()
      if (saved.snapshot) this.room.handleSocketResume({ ...saved, socket })
    }
  }

  fetch(request) {
    const sessionId = new URL(request.url).searchParams.get("session")
    if (!sessionId) {
      const { documents } = this.room.getCurrentSnapshot()
      return Response.json(documents.filter(({ state }) => state.typeName === "shape").length)
    }
    const [client, socket] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(socket, [sessionId])
    socket.serializeAttachment({ sessionId })
    this.room.handleSocketConnect({ sessionId, socket })
    return new Response(null, { status: 101, webSocket: client })
  }

  webSocketMessage(socket, message) {
    this.room.handleSocketMessage(socket.deserializeAttachment().sessionId, message)
  }

  webSocketClose(socket) {
    this.room.handleSocketClose(socket.deserializeAttachment().sessionId)
  }

  release() { return readRelease(this.env) }
}

export default withRelease("Board", (request, env) =>
  env.Board.getByName(new URL(request.url).pathname.slice(1)).fetch(request))
