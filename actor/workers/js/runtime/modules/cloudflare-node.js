// cloudflare:node, which passes requests to the servers of node:http.
import { nodeError } from "./node-errors.js"
import { serve } from "./node-http-exchange.js"
import { findServer, Server } from "./node-http-server.js"

/** @param {any} where a port, or an object that has one @returns {number} */
function readPort(where) {
  const port = typeof where === "number" ? where : where?.port
  if (!Number.isFinite(port) || port < 0 || port > 65535) {
    throw new Error("Failed to determine port for server")
  }
  return port
}

/**
 * @param {any} where
 * @param {Request} request
 * @param {unknown} [env]
 * @param {unknown} [ctx]
 */
export async function handleAsNodeRequest(where, request, env, ctx) {
  const port = readPort(where), server = findServer(port)
  if (server === undefined) {
    throw nodeError(Error, "ERR_INVALID_ARG_VALUE",
      `Http server with port ${port} not found. Call server.listen(${port}) first.`)
  }
  return serve(server, request, env, ctx)
}

/** @param {any} where also a server, which begins to listen unless it does */
export function httpServerHandler(where) {
  if (where == null) throw new Error("Server descriptor cannot be null or undefined")
  const isServer = where.port == null && typeof where.listen === "function"
  if (isServer && where.address()?.port == null) where.listen()
  const port = readPort(isServer ? where.address() : where)
  return {
    /** @param {Request} request @param {unknown} [env] @param {unknown} [ctx] */
    fetch: (request, env, ctx) => where instanceof Server && where.listening
      ? serve(where, request, env, ctx) : handleAsNodeRequest(port, request, env, ctx),
  }
}
