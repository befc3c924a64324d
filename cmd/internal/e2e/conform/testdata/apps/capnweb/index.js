import { newWorkersRpcResponse, RpcTarget } from "capnweb"
import { DurableObject, env } from "cloudflare:workers"

class Account extends RpcTarget {
  #name

  /** @param {string} name */
  constructor(name) {
    super()
    this.#name = name
  }

  get name() { return this.#name }

  greet(word) { return `${word}, ${this.#name}` }
}

class Api extends RpcTarget {
  /** @param {string} name */
  login(name) {
    if (!name) throw new TypeError("no name")
    return new Account(name)
  }

  names() { return ["a", "b"] }
  echo(value) { return value }
  async twice(callback) { return await callback(1) + await callback(2) }
  room(name) { return env.Room.getByName(name) }
  async awaited() { return await this.room("r").add(1) }
  forwarded() { return this.room("f").add(1) }
  async member(name) { return await this.room("r").member(name) }
  async watch(callback) { return await this.room("r").notify(callback) }
}

export class Room extends DurableObject {
  /** @param {number} n */
  add(n) {
    const total = (this.ctx.storage.kv.get("n") ?? 0) + n
    this.ctx.storage.kv.put("n", total)
    return total
  }

  member(name) { return new Account(name) }
  notify(callback) { return callback("news") }
  fetch(request) { return newWorkersRpcResponse(request, new Api()) }
}

export default {
  fetch(request) {
    if (request.url.endsWith("/object")) return env.Room.getByName("host").fetch(request)
    return newWorkersRpcResponse(request, new Api())
  },
}
