import { type Connection, routePartykitRequest } from "partyserver"
import { YServer } from "y-partyserver"
import * as Y from "yjs"

export class Document extends YServer {
  static options = { hibernate: true }
  static callbackOptions = { debounceWait: 5, debounceMaxWait: 50 }

  async onLoad() {
    this.document.clientID = 1
    this.document.getText("text").insert(0, "start ")
  }

  async onSave() { await this.ctx.storage.put("saved", Y.encodeStateAsUpdate(this.document)) }

  onCustomMessage(connection: Connection, message: string) {
    this.sendCustomMessage(connection, message.toUpperCase())
  }

  // Answers with the stored text, once that has the wanted word.
  async onRequest(request: Request) {
    const copy = new Y.Doc(), saved = await this.ctx.storage.get<Uint8Array>("saved")
    if (saved) Y.applyUpdate(copy, saved)
    const text = copy.getText("text").toString()
    const found = text.includes(new URL(request.url).search.slice(1))
    return new Response(text, { status: found ? 200 : 404 })
  }
}

// Returns the message with which a client of that number would insert a word, in hexadecimal.
function edit(client: number, word: string) {
  const doc = new Y.Doc()
  doc.clientID = client
  doc.getText("text").insert(0, word)
  const update = Y.encodeStateAsUpdate(doc)
  return Buffer.from([0, 2, update.length, ...update]).toString("hex")
}

export default {
  async fetch(request: Request, env: any) {
    const [, , client, word] = new URL(request.url).pathname.split("/")
    return await routePartykitRequest(request, env) ?? new Response(edit(Number(client), word))
  },
}
