// One random program on node:stream. It runs unchanged in Node.js and in a Worker, and its result
// is the list of all that it has observed. Each choice comes from one generator when it is needed,
// so a single event out of order changes all that follows.
import { Buffer } from "node:buffer"
import process from "node:process"

const TEXTS = ["a", "bc", "def", "é€", "😀", "0123456789", ""]

/** How often a program's callbacks may cause further work. */
const FUEL = 150

export function show(value) {
  if (value instanceof Error) {
    const parts = value.errors ? `[${value.errors.map(show)}]` : ""
    const message = value.message.replace(/Received \w+ \{.*/s, "") // the fields of a stream
    return `${value.name}/${value.code}/${message}${parts}`
  }
  if (Buffer.isBuffer(value)) return `<${value.toString("hex")}>`
  if (value instanceof Uint8Array) return `(${value})`
  if (Array.isArray(value)) return `[${value.map(show)}]`
  if (typeof value === "function") return "function"
  return value?.on ? `stream ${value.id}` : JSON.stringify(value) ?? "undefined"
}

export class Program {
  lines = []
  /** What waits for a later turn of the event loop. */
  tasks = []
  streams = []
  fuel = FUEL
  count = 0

  constructor(seed) {
    this.state = Math.imul(seed + 1, 0x9e3779b1)
    this.faults = this.pick(0, 0, 0.03, 0.12)
    this.objects = this.chance(0.4)
  }

  below(n) {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) | 0
    return (Math.imul(this.state ^ (this.state >>> 15), 0x2c1b3c6d) >>> 12) % n
  }

  chance(p) { return this.below(1000) < 1000 * p }
  pick(...choices) { return choices[this.below(choices.length)] }
  log(name, ...values) { this.lines.push([name, ...values.map(show)].join(" ")) }
  logger(name) { return (...values) => this.log(name, ...values) }
  error() { return new Error(`e${this.count++}`) }
  fault() { return this.chance(this.faults) ? this.error() : undefined }

  chunk() {
    if (this.objects) return this.pick(this.count++, { n: this.count }, "s", 0, "")
    const text = this.pick(...TEXTS), bytes = Buffer.from(text)
    return this.pick(text, text, bytes, bytes.subarray(0, 2), new Uint8Array(bytes))
  }

  later(f) { this.tasks.splice(this.below(this.tasks.length + 1), 0, f) }

  /** Calls a function now, in the next tick, or in a later turn. */
  sometime(f, when = this.below(3)) {
    if (when === 0) f()
    else if (when === 1) process.nextTick(f)
    else this.later(f)
  }

  /** Returns what an async function awaits. */
  pause() { return this.chance(0.5) ? undefined : new Promise((resolve) => this.later(resolve)) }

  attempt(name, f) {
    try {
      this.log(name, f())
    } catch (error) {
      this.log(`${name} threw`, error)
    }
  }

  settle(name, promise) { promise.then(this.logger(name), this.logger(`${name} rejected`)) }

  /** Runs each task in a turn of its own. */
  run(begin, nextTurn) {
    return new Promise((resolve) => {
      const turn = (task) => nextTurn(() => {
        const next = task ?? this.tasks.shift()
        if (!next) return resolve(this.lines)
        this.attempt("turn", () => void next())
        return turn()
      })
      turn(() => begin(this))
    })
  }
}
