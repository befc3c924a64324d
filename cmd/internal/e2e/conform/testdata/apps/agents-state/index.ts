import { Agent, callable, getAgentByName, getCurrentAgent, routeAgentRequest } from "agents"
import type { Schedule, StreamingResponse } from "agents"
import { readRelease, withRelease } from "../release.js"

type State = { n: number, notes: string[] }

export class Tally extends Agent<any, State> {
  initialState = { n: 0, notes: [] }

  onStart() { this.sql`CREATE TABLE IF NOT EXISTS log (text TEXT)` }

  onRequest() { return Response.json({ name: this.name, state: this.state }) }

  validateStateChange(next: State) {
    if (next.n < 0) throw new Error("negative")
  }

  note(text: string) { this.setState({ ...this.state, notes: [...this.state.notes, text] }) }

  async tick(_: unknown, schedule: Schedule) {
    this.note("tick")
    const ticks = this.state.notes.filter(note => note === "tick")
    if (ticks.length === 2) await this.cancelSchedule(schedule.id)
  }

  release() { return readRelease(this.env) }

  @callable() add(n: number) {
    this.setState({ ...this.state, n: this.state.n + n })
    return this.state.n
  }

  @callable() fail() { throw new RangeError("too far") }

  @callable() write(text: string) {
    this.sql`INSERT INTO log VALUES (${text})`
    return this.sql`SELECT * FROM log`
  }

  @callable() async who() {
    await scheduler.wait(5)
    const { agent, connection } = getCurrentAgent()
    return [agent.name, Boolean(connection)]
  }

  @callable() async later(seconds: number, text: string) {
    return (await this.schedule(seconds, "note", text)).type
  }

  @callable() async cron() {
    const schedule = await this.schedule("0 3 1 1 *", "note", "x")
    return [schedule.type, await this.cancelSchedule(schedule.id)]
  }

  @callable() async every() { return (await this.scheduleEvery(1, "tick")).type }

  @callable() async enqueue() {
    for (const text of ["q1", "q2", "q3"]) await this.queue("note", text)
  }

  @callable() async other() { return (await getAgentByName(this.env.Tally, "other")).add(7) }

  @callable() retried() {
    return this.retry(async attempt => {
      if (attempt < 3) throw new Error("again")
      return attempt
    }, { baseDelayMs: 5 })
  }

  @callable() fiber() {
    return this.runFiber("job", async fiber => {
      fiber.stash({ at: 1 })
      await scheduler.wait(20)
      return "done"
    })
  }

  @callable({ streaming: true }) async count(out: StreamingResponse, n: number, pause: number) {
    for (let i = 0; i < n; i++) {
      out.send(i)
      await scheduler.wait(pause)
    }
    out.end("end")
  }

  @callable() async wipe() { await this.destroy() }
}

export default withRelease("Tally", async (request, env) => {
  if (new URL(request.url).pathname === "/rpc") {
    const tally = await getAgentByName(env.Tally, "a")
    return Response.json(await tally.add(100))
  }
  const response = await routeAgentRequest(request, env, { cors: true })
  return response ?? new Response("none", { status: 404 })
})
