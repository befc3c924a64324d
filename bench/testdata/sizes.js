// The Worker of BenchmarkSizes: POST /WORK/SIZE.
import { DurableObject } from "cloudflare:workers"

export class Peer extends DurableObject {
  /** @param {string} text */
  take(text) {
    return text.length
  }

  /** @param {Request} request */
  async fetch(request) {
    return new Response(await request.arrayBuffer())
  }
}

/** @type {(n: number) => number} */
const descend = (n) => (n === 0 ? 0 : 1 + descend(n - 1))

/** Hides the cost of the request. @param {number} times @param {() => unknown} work */
function repeat(times, work) {
  for (let i = 0; i < times; i++) work()
}

/** @type {Record<string, (n: number, peer: any) => unknown>} */
const works = {
  call: (n, peer) => Promise.all(Array.from({ length: n }, () => peer.take(""))),
  pass: (n, peer) => peer.take("x".repeat(n)),
  allocate: (n) => repeat(1000, () => new Uint8Array(n)),
  allocateOnce: (n) => new Uint8Array(n),
  recurse: (n) => repeat(100, () => descend(n)),
  format: (n) => {
    for (let i = 0; i < n; i++) {
      n.toLocaleString("en", { minimumIntegerDigits: 1 + (i % 20), maximumFractionDigits: i / 20 })
    }
  },
}

export default {
  /**
   * @param {Request} request
   * @param {any} env
   */
  async fetch(request, env) {
    const [, work, size] = new URL(request.url).pathname.split("/")
    const peer = env.PEERS.getByName("peer")
    if (work === "relay") return peer.fetch(request)
    await works[work](Number(size), peer)
    return new Response("")
  },
}
