// The code that the cases load.

/** Returns the code of a Worker with one module. */
export const single = (source, more) => ({ compatibilityDate: "2026-06-01", mainModule: "main.js",
  modules: { "main.js": source }, ...more })

/** Returns the code of a Worker whose method run has a body. */
export const running = (body, more) => single(`
  import { RpcTarget, WorkerEntrypoint } from "cloudflare:workers"
  let count = 0
  export default class extends WorkerEntrypoint {
    async run(arg) { const { env, ctx } = this; ${body} }
    fetch(request) { return this.run(request) }
  }
  export class Named extends WorkerEntrypoint {
    props() { return this.ctx.props }
  }`, more)

export const counter = running("return ++count")

/** Loads a body, and returns its result. */
export const evaluate = (env, body, more, arg) =>
  env.LOADER.load(running(body, more)).getEntrypoint().run(arg)
