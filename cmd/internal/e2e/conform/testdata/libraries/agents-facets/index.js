// The sub-agents of the package agents: routing, WebSockets, schedules, nesting and their ends.
import { Agent, getAgentByName, getSubAgentByName, routeAgentRequest } from "agents"

export class Note extends Agent {
  path() { return this.selfPath.map(({ name }) => name) }
  async askChat() { return (await this.parentAgent(Chat)).add() }
}

export class Chat extends Agent {
  initialState = { n: 0 }

  add() {
    this.setState({ n: this.state.n + 1 })
    return this.state.n
  }

  count() { return this.state.n }
  onRequest(request) { return Response.json([this.name, request.method, this.state]) }
  onMessage(connection, text) { connection.send(`${text} ${this.add()}`) }
  async askInbox() { return (await this.parentAgent(Inbox)).list() }
  async plan() { await this.schedule(1, "add") }
  async note(method) { return (await this.subAgent(Note, "note"))[method]() }
}

export class Inbox extends Agent {
  list() { return this.listSubAgents(Chat).map(({ name }) => name) }
  abort(name) { this.abortSubAgent(Chat, name, new Error("stopped")) }
  drop(name) { return this.deleteSubAgent(Chat, name) }
}

export default {
  async fetch(request, env) {
    const routed = await routeAgentRequest(request, env)
    if (routed) return routed

    const [, target, method, argument] = new URL(request.url).pathname.split("/")
    const inbox = await getAgentByName(env.Inbox, "me")
    if (target === "inbox") return Response.json(await inbox[method](argument) ?? null)
    const chat = await getSubAgentByName(inbox, Chat, target)
    if (method !== "reached") return Response.json(await chat[method](argument) ?? null)
    return new Response(null, { status: await chat.count() >= Number(argument) ? 200 : 404 })
  },
}
