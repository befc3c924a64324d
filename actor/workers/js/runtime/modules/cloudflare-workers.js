import { env, findLoopbacks, waitUntil } from "../env.js"
import { markRefused } from "../host.js"
import { DurableObject, WorkerEntrypoint } from "../objects.js"
import { refusedFunction } from "./refused.js"

export { DurableObject, WorkerEntrypoint, env, waitUntil }

export { RpcPromise, RpcProperty, RpcStub, RpcTarget, ServiceStub } from "../rpc-classes.js"
export { tracing } from "../spans.js"

export class WorkflowEntrypoint {
  /** @param {any} ctx @param {any} env */
  constructor(ctx, env) {
    this.ctx = ctx
    this.env = env
  }
}

export const withEnv = refusedFunction("withEnv")
export const withExports = refusedFunction("withExports")
export const withEnvAndExports = refusedFunction("withEnvAndExports")
export const abortIsolate = refusedFunction("abortIsolate")
export const restore = refusedFunction("restore")

/** It has no purge, as in workerd without Workers Caching. Libraries test for that. */
export const cache = markRefused({})

export const exports = new Proxy({}, {
  get: (_, name) => Reflect.get(findLoopbacks(), name),
  has: (_, name) => Reflect.has(findLoopbacks(), name),
  ownKeys: () => Reflect.ownKeys(findLoopbacks()),
  getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(findLoopbacks(), name),
})
