// What an object and a service both offer.
import { RpcTarget } from "cloudflare:workers"
import { bytes, outcome } from "../cases.js"

/** Notes disposals, which come some time after their cause. */
export class Log extends RpcTarget {
  #names = []

  note(name) { this.#names.push(name) }
  make(name) { return new Counter(this, name) }

  makeBundle() {
    return { a: this.make("a"), inner: [this.make("b")], [Symbol.dispose]: () => this.note("own") }
  }

  /** Returns all names, once there are so many. */
  async read(count) {
    for (let i = 0; i < 1000 && this.#names.length < count; i++) await scheduler.wait(10)
    return this.#names.toSorted()
  }
}

export class Counter extends RpcTarget {
  #log
  #name
  total = 0

  constructor(log, name) {
    super()
    this.#log = log
    this.#name = name
  }

  get value() { return this.total }
  get parts() { return { double: (n) => 2 * n, label: "parts" } }
  add(n) { return this.total += n }
  fail() { throw new RangeError("no") }
  fetch(text) { return `only a method: ${text}` }
  echo(value) { return value }
  [Symbol.dispose]() { this.#log?.note(this.#name) }
}

export const addMethods = (Base) => class extends Base {
  get counter() { return new Counter() }
  makeLog() { return new Log() }
  makeCounter() { return new Counter() }
  makeFunction() { return Object.assign((a, b) => a * b, { own: { n: 7 } }) }
  makeRecord() { return { n: 4, counter: new Counter(), deep: { twice: (n) => 2 * n } } }
  makeProxy() { return new Proxy(new Counter(), { get: (_, name) => supply(name) }) }
  echo(value) { return value }
  fail() { throw new RangeError("first") }
  invoke(fn, ...args) { return fn(...args) }
  use(stub, name, ...args) { return stub[name](...args) }
  read(stub, name) { return stub[name] }
  async fetchFrom(stub) { return (await stub.fetch("http://peer/path")).text() }
  describe(stub) { return [typeof stub.name, typeof stub.id] }
  fetch(request) { return new Response(`fetched ${request.url}`) }
  async count(fn, n) { for (let i = 0; i < n; i++) await fn(i) }

  keep(stub) {
    const copy = stub.dup()
    return { useCopy: () => copy.add(1), useOriginal: () => stub.add(1),
      [Symbol.dispose]: () => copy[Symbol.dispose]() }
  }

  async write(stream, ...texts) {
    const writer = stream.getWriter()
    for (const text of texts) await writer.write(bytes(text))
    await writer.close()
  }

  async writeUntilRefused(stream) {
    const writer = stream.getWriter()
    return (await outcome(async () => {
      for (let i = 0; i < 100_000; i++) await writer.write(bytes("more"))
    })).message
  }

  abort(stream) { return stream.abort(new Error("enough")) }

  makeSink() {
    const { readable, writable } = new IdentityTransformStream()
    const text = new Response(readable).text()
    return { writable, read: () => text }
  }
}

const supply = (name) => name === "greet" ? (who) => `hello, ${who}` : undefined
