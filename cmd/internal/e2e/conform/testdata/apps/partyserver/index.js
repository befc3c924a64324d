import { getServerByName, routePartykitRequest, Server } from "partyserver"

export class Awake extends Server {
  async onStart() { this.count = await this.ctx.storage.get("count") ?? 0 }

  getConnectionTags(_, { request }) { return [new URL(request.url).searchParams.get("team")] }

  onConnect(connection) {
    connection.setState({ id: connection.id })
    connection.send(`welcome to ${this.name} ${this.count}`)
  }

  async onMessage(connection, message) {
    if (typeof message !== "string") return connection.send(`${message.byteLength} bytes`)
    if (message === "kick") return connection.close(4001, "kicked")
    if (message === "alarm") return this.ctx.storage.setAlarm(Date.now() + 100)
    await this.ctx.storage.put("count", ++this.count)
    this.broadcast(`${connection.state.id}: ${message}`, [connection.id])
  }

  onClose({ id }, code) {
    if (id === "b") this.broadcast(`${id} left ${code}`, [id])
  }

  onAlarm() { this.broadcast(`alarm in ${this.name}`) }

  onRequest() { return Response.json([...this.getConnections("red")].map(({ id }) => id)) }

  total() { return this.count }
}

export class Asleep extends Awake {
  static options = { hibernate: true }
}

export default {
  async fetch(request, env) {
    const response = await routePartykitRequest(request, env)
    if (response) return response
    const room = await getServerByName(env.Asleep, "r")
    return Response.json(await room.total())
  },
}
