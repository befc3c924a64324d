import { DurableObjectSqliteSyncWrapper, SQLiteSyncStorage, TLSocketRoom } from "@tldraw/sync-core"
import { createTLSchema, type TLRecord } from "@tldraw/tlschema"
import { DurableObject } from "cloudflare:workers"

const schema = createTLSchema()

export class Board extends DurableObject {
  storage = new SQLiteSyncStorage<TLRecord>({
    sql: new DurableObjectSqliteSyncWrapper(this.ctx.storage),
  })
  room = new TLSocketRoom<TLRecord, void>({ schema, storage: this.storage })

  constructor(ctx: DurableObjectState, env: unknown) {
    super(ctx, env)
    ctx.setWebSocketAutoResponse(
      new WebSocketRequestResponsePair(`{"type":"ping"}`, `{"type":"pong"}`))
  }

  fetch(request: Request) {
    const query = new URL(request.url).searchParams, sessionId = query.get("session")
    if (!sessionId) {
      const { documents, tombstones } = this.storage.getSnapshot()
      return Response.json({ documents, tombstones })
    }
    const [client, socket] = Object.values(new WebSocketPair())
    if (query.has("hibernate")) {
      this.ctx.acceptWebSocket(socket)
      socket.serializeAttachment({ sessionId })
    } else {
      socket.accept()
    }
    this.room.handleSocketConnect({ sessionId, socket })
    return new Response(null, { status: 101, webSocket: client })
  }

  webSocketMessage(socket: WebSocket, message: string) {
    this.room.handleSocketMessage(socket.deserializeAttachment().sessionId, message)
  }

  webSocketClose(socket: WebSocket) {
    this.room.handleSocketClose(socket.deserializeAttachment().sessionId)
  }
}

export default {
  fetch(request: Request, env: any) {
    if (request.url.endsWith("/schema")) return Response.json(schema.serialize())
    return env.BOARD.getByName("one").fetch(request)
  },
}
