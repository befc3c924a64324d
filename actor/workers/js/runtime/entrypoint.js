// The receiving side of a service binding. This module loads at its first use.
import { refuseMissing } from "./call.js"
import { env, exported } from "./env.js"
import { host } from "./host.js"
import { DurableObject, WorkerEntrypoint } from "./objects.js"
import { unpack } from "./values.js"

/**
 * Returns the object that has the handlers of an export. A class gets a new instance each time.
 * @param {import("./border.js").Entrypoint} entrypoint
 * @param {{ props: unknown }} ctx
 */
export function openEntrypoint([name, props], ctx) {
  const found = exported[name]
  if (props) {
    ctx.props = props[0] !== "=" ? JSON.parse(props)
      : unpack(host.decodeMessage(host.bytesFromText(props.slice(1), "base64")))
  }
  if (Object(found) !== found || found.prototype instanceof DurableObject) {
    throw refuseMissing(`The Worker has no entrypoint named "${name}".`)
  }
  if (found.prototype instanceof WorkerEntrypoint) return new found(ctx, env)
  if (typeof found === "function" && !found.fetch) {
    throw new TypeError(`The entrypoint "${name}" must extend WorkerEntrypoint, which can be ` +
      "imported from the module \"cloudflare:workers\".")
  }
  return found
}

/**
 * Returns the receiver of an RPC call. The functions of a plain object take one argument, followed
 * by env and ctx. With any other count, a caller could pass an env of its own.
 * @param {import("./border.js").Entrypoint} entrypoint
 * @param {{ props: unknown }} ctx
 */
export function openReceiver(entrypoint, ctx) {
  const found = openEntrypoint(entrypoint, ctx)
  if (found instanceof WorkerEntrypoint) return found
  const methods = Object.create(WorkerEntrypoint.prototype)
  for (const name of Object.keys(found)) {
    if (typeof found[name] !== "function") continue
    methods[name] = (/** @type {unknown[]} */ ...args) => {
      if (args.length === 1) return found[name](args[0], env, ctx)
      throw new TypeError(found[name].length > 3
        ? `Cannot call handler function "${name}" over RPC because it has the wrong number of ` +
          "arguments. A simple function handler can only be called over RPC if it has exactly " +
          "the arguments (arg, env, ctx), where only the first argument comes from the client. " +
          "To support multi-argument RPC functions, use class-based syntax (extending " +
          "WorkerEntrypoint) instead."
        : `Attempted to call RPC function "${name}" with the wrong number of arguments. When ` +
          "calling a top-level handler function that is not declared as part of a class, you " +
          "must always send exactly one argument. In order to support variable numbers of " +
          "arguments, the server must use class-based syntax (extending WorkerEntrypoint) instead.")
    }
  }
  return Object.create(methods)
}
