import { type Connection, getServerByName, routePartykitRequest, Server } from "partyserver"

export class Chat extends Server {
  static options = { hibernate: true }

  onStart() { this.sql`create table if not exists said (who text, what text)` }

  getConnectionTags(_: Connection, { request }: { request: Request }) {
    return [new URL(request.url).searchParams.get("team") ?? "none"]
  }

  onConnect(connection: Connection, { request }: { request: Request }) {
    connection.setState({ said: 0, user: request.headers.get("x-user") })
    connection.send(JSON.stringify({ room: this.name, id: connection.id, tags: connection.tags }))
    this.broadcast(`${connection.id} joins`, [connection.id])
  }

  async onMessage(connection: Connection<any>, message: string | ArrayBuffer) {
    if (typeof message !== "string") return this.broadcast(message)
    if (message === "bye") return connection.close(4000, "as you wish")
    if (message === "ring") return this.ctx.storage.setAlarm(Date.now() + 5)
    connection.setState((old: any) => ({ ...old, said: old.said + 1 }))
    this.sql`insert into said values (${connection.id}, ${message})`
    this.broadcast(JSON.stringify({ from: connection.id, message, state: connection.state }))
  }

  onClose(connection: Connection, code: number, reason: string, clean: boolean) {
    this.broadcast(`${connection.id} leaves: ${code} ${reason} ${clean}`, [connection.id])
  }

  onAlarm() { this.broadcast(`alarm in ${this.name}`) }

  onRequest() { return Response.json(this.sql`select * from said`) }

  team(tag: string) { return [...this.getConnections(tag)].map(c => c.id).sort() }
}

export class Awake extends Chat {
  static options = { hibernate: false }
}

export default {
  async fetch(request: Request, env: any) {
    const [, first, binding, tag] = new URL(request.url).pathname.split("/")
    if (first === "team") {
      return Response.json(await (await getServerByName<any, Chat>(env[binding], "one")).team(tag))
    }
    return await routePartykitRequest(request, env, {
      onBeforeConnect(request) {
        if (request.url.includes("banned")) return new Response("not you", { status: 403 })
      },
    }) ?? new Response("no party", { status: 404 })
  },
}
