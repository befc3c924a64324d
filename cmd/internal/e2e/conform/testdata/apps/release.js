// Lets the Workers that are disturbed tell which deployment an object runs.

const code = 0 // each deployment of the test writes a higher number here

/**
 * Returns a number that grows with each change of the code or of the secret.
 * @param {{ SECRET?: string }} env
 */
export function readRelease(env) {
  return code + Number(env.SECRET ?? 0)
}

/**
 * Returns a Worker that answers /release/NAME with the object's method `release`.
 * @param {string} binding
 * @param {(request: Request, env: any, ctx: any) => Response | Promise<Response>} handle
 *   the other requests
 */
export function withRelease(binding, handle) {
  return {
    /** @type {typeof handle} */
    async fetch(request, env, ctx) {
      const [, route, name] = new URL(request.url).pathname.split("/")
      if (route !== "release") return handle(request, env, ctx)
      return Response.json(await env[binding].getByName(name).release())
    },
  }
}
