// Runs a file of cases in an object: see cases_test.go.
import { DurableObject } from "cloudflare:workers"
import ciphers from "./ciphers.js"
import console from "./console.js"
import crypto from "./crypto.js"
import node from "./node.js"
import { run } from "./show.js"
import values from "./values.js"
import vectors from "./vectors.js"
import zlib from "./zlib.js"

export class Cases extends DurableObject {
  run(file) {
    return run({ ciphers, console, crypto, node, values, vectors, zlib }[file], this.ctx, this.env)
  }

  echo(value) {
    return value
  }
}

export default {
  async test(_, env) {
    const text = await env.NS.getByName("cases").run(env.FILE)
    if (env.FILE !== "console") globalThis.console.log(text.trimEnd())
  },
}
