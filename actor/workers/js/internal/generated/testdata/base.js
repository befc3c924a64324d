// What all programs share. A program is a subclass of Base, and a function in `callers`.
import { DurableObject } from "cloudflare:workers"

/** Alarms after this time never fire in a test. */
export const FAR = 4e12

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

/** Leaves out what depends on the build of SQLite. @param {any} error */
const describe = (error) => /constraint failed|no such table/.exec(error.message)?.[0] ??
  error.message

/** @param {number | null} time */
export const nameAlarm = (time) => time === null || time >= FAR ? time : "soon"

/** @type {Record<string, (caller: Caller) => Promise<void>>} */
export const callers = {}

/** @param {any} value */
const plain = (value) => value instanceof Map ? [...value] : value ?? `${value}`

export class Base extends DurableObject {
  /** The observations of each lane. @type {Record<number, any[]>} */
  notes = {}
  /** @type {Promise<any>[]} */
  background = []
  queue = Promise.resolve()
  count = 0
  /** In workerd, setAlarm can change last_insert_rowid(), because the alarm is a row. */
  hasLine = false
  /** In workerd, deleteAll makes open cursors throw. Ours continue. */
  clearings = 0
  storage = this.ctx.storage
  kv = this.ctx.storage.kv
  sql = this.ctx.storage.sql
  program = this.ctx.props.program ?? this.constructor.name
  peer = this.env.Peer.getByName(this.program)

  createTables() {
    this.sql.exec(`
      CREATE TABLE IF NOT EXISTS items (lane, id, value, PRIMARY KEY (lane, id)) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS parts (lane, item, id, PRIMARY KEY (lane, id),
        FOREIGN KEY (lane, item) REFERENCES items ON DELETE CASCADE) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS lines (id INTEGER PRIMARY KEY, value)`)
  }

  async deleteAll() {
    const deleted = this.storage.deleteAll()
    this.clearings++
    this.hasLine = false
    this.createTables()
    await deleted
  }

  /** @param {any} store @param {number | null} time */
  setAlarm(store, time) {
    this.hasLine = false
    return time === null ? store.deleteAlarm() : store.setAlarm(time)
  }

  /** @param {number} value */
  addLine(value) {
    this.sql.exec("INSERT INTO lines (value) VALUES (?)", value)
    this.hasLine = true
  }

  lastLine() {
    return this.hasLine && this.sql.exec("SELECT last_insert_rowid() AS id").one()
  }

  /** @param {number} lane @param {any} value */
  note(lane, value) {
    (this.notes[lane] ??= []).push(plain(value))
  }

  /** @param {number} lane @param {any} error */
  noteError(lane, error) {
    this.note(lane, `error: ${describe(error)}`)
  }

  /** Runs code whose exception only ends itself. @param {number} lane @param {() => any} code */
  async guard(lane, code) {
    try {
      await code()
    } catch (error) {
      this.noteError(lane, error)
    }
  }

  /** @param {Promise<any>} work may outlast its event */
  later(work) {
    this.background.push(work)
    this.ctx.waitUntil(work)
  }

  /** Runs jobs in turn, each from a callback of its own. @param {() => Promise<void>} job */
  serially(job) {
    const done = this.queue.then(() => sleep(0)).then(job)
    this.queue = done.catch(() => {})
    return done
  }

  /** @param {Request} request its path names a method */
  async fetch(request) {
    return Response.json(plain(await this[new URL(request.url).pathname.slice(1)]()))
  }

  async finish() {
    while (this.background.length > 0) await this.background.shift()
    await this.storage.sync()
    const { notes } = this
    this.notes = {}
    return [notes, this.count]
  }

  async dump() {
    this.createTables()
    const tables = ["items", "parts", "lines"].map((table) =>
      [...this.sql.exec(`SELECT * FROM ${table} ORDER BY 1, 2`).raw()])
    return [[...await this.storage.list()], ...tables, nameAlarm(await this.storage.getAlarm())]
  }

  /** A reset breaks a stub, so each use gets a new one. @param {string} name */
  facet(name) {
    const { facets, exports } = /** @type {any} */ (this.ctx)
    return facets.get(name, () => ({ class: exports.Facet({ props: { program: this.program } }) }))
  }

  /** @param {number} [levels] */
  async dumpFacets(levels = 2) {
    const dumps = []
    for (const name of levels > 0 ? ["a", "b"] : []) {
      const facet = this.facet(name)
      dumps.push(await facet.dump(), await facet.dumpFacets(levels - 1))
    }
    return dumps
  }

  async reset() {
    await this.storage.sync()
    this.ctx.abort("reset")
  }

  /** @param {boolean} resets makes the alarm wake a new instance */
  async arm(resets) {
    await this.setAlarm(this.storage, Date.now() + (resets ? 400 : 0))
    if (resets) await this.reset()
  }

  /** @param {{ retryCount: number }} info */
  async alarm({ retryCount }) {
    await this.wake(retryCount === 0)
    await this.peer.noteAlarm(retryCount)
  }
}

/** The class of each program. @type {Record<string, any>} */
export const classes = {}

/** It borrows the methods of a program's class, but not its constructor. */
export class Facet extends Base {
  /** @param {any} ctx @param {any} env */
  constructor(ctx, env) {
    super(ctx, env)
    this.createTables()
  }

  /** @param {string} method */
  async run(method) {
    await classes[this.program].prototype[method].call(this)
    return this.finish()
  }

  /** @param {Request} request its path names a method */
  async fetch(request) {
    return Response.json(await this.run(new URL(request.url).pathname.slice(1)))
  }
}

export class Peer extends DurableObject {
  /** @type {Record<number, number[]>} */
  lanes = {}
  /** @type {number[]} */
  alarms = []
  wasAsked = false

  /** @param {number} lane @param {number} value */
  push(lane, value) {
    this.ctx.storage.kv.put("last", value)
    return (this.lanes[lane] ??= []).push(value)
  }

  /** @param {Request} request */
  async fetch(request) {
    return new Response(await request.text())
  }

  isFirst() {
    const wasAsked = this.wasAsked
    this.wasAsked = true
    return !wasAsked
  }

  /** @param {string} message */
  fail(message) {
    throw new Error(message)
  }

  /** @param {string} program @param {string} method */
  callBack(program, method) {
    return this.env[program].getByName("box")[method]()
  }

  /** @param {number} retryCount */
  noteAlarm(retryCount) {
    this.alarms.push(retryCount)
  }

  takeAlarms() {
    return this.alarms.splice(0)
  }

  takeLanes() {
    const { lanes } = this
    this.lanes = {}
    return lanes
  }
}

export class Caller extends DurableObject {
  /** @type {any[]} */
  answer = []
  program = ""

  /** A reset breaks a stub in workerd, so each use gets a new one. */
  box() {
    return this.env[this.program].getByName("box")
  }

  /** @param {string} method */
  async request(method) {
    return (await this.box().fetch(`http://box/${method}`)).json()
  }

  /** @param {Promise<any>[]} calls */
  async gather(...calls) {
    for (const { status, value, reason } of await Promise.allSettled(calls)) {
      this.answer.push(status === "fulfilled" ? plain(value) : `error: ${describe(reason)}`)
    }
  }

  /** Ends a round, so that nothing of it races with the next. */
  async finish() {
    await this.gather(this.box().finish())
    await this.gather(this.env.Peer.getByName(this.program).takeLanes())
  }

  /** Waits for the alarm's handler, or for longer than its first retry takes. */
  async awaitAlarm() {
    const peer = this.env.Peer.getByName(this.program)
    let alarms = []
    for (let i = 0; i < 25 && alarms.length === 0; i++) {
      await sleep(200)
      alarms = await peer.takeAlarms()
    }
    this.answer.push(alarms)
    await sleep(100) // the handler returns
  }

  /** @param {string} program */
  async run(program) {
    this.program = program
    await this.gather(this.box().dump()) // alone, since a constructor may fail once
    await callers[program](this)
    await this.gather(this.box().dump())
    await this.gather(this.box().reset())
    await this.gather(this.box().dump())
    return JSON.stringify(this.answer)
  }
}

/** @param {any} env @param {string} program */
const run = (env, program) => env.Caller.getByName(program).run(program)

export default {
  /** For a node: the path names a program. @param {Request} request @param {any} env */
  async fetch(request, env) {
    const program = new URL(request.url).pathname.slice(1)
    return new Response(program === "" ? "ready" : await run(env, program))
  },

  /** For `workerd test`. @param {unknown} _ @param {any} env */
  async test(_, env) {
    await Promise.all(Object.keys(callers).map(async (program) => {
      const late = sleep(25_000).then(() => "no answer")
      console.log("answer", program, await Promise.race([run(env, program), late]))
    }))
  },
}
