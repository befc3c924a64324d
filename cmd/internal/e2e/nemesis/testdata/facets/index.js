// The trees of facets_test.go. The root and each facet have a counter of their own.
import { DurableObject } from "cloudflare:workers"

export class Branch extends DurableObject {
  /**
   * Runs an action in the facet that a path names, with a letter for each level.
   * @param {string} action
   * @param {string} path
   * @returns {number | Promise<number>}
   */
  run(action, path) {
    const { facets, exports } = this.ctx
    if (path === "") return this.#count(action === "add" ? 1 : 0)
    if (action === "abort" && path.length === 1) {
      facets.abort(path, new Error("aborted by the test"))
      return 0
    }
    return facets.get(path[0], () => ({ class: exports.Branch })).run(action, path.slice(1))
  }

  /**
   * Keeps the counter both in a key and in a table. It returns -1 if they differ.
   * @param {number} step
   */
  #count(step) {
    const { kv, sql } = this.ctx.storage
    sql.exec("CREATE TABLE IF NOT EXISTS steps (n INTEGER PRIMARY KEY)")
    const n = kv.get("n") ?? 0
    if (n !== sql.exec("SELECT count(*) AS n FROM steps").one().n) return -1
    if (step > 0) {
      kv.put("n", n + step)
      sql.exec("INSERT INTO steps VALUES (?)", n + step)
    }
    return n + step
  }
}

export class Tree extends Branch {}

export default {
  /**
   * Serves /ACTION/TREE/PATH.
   * @param {Request} request
   * @param {any} env
   */
  async fetch(request, env) {
    const [, action, tree, path] = new URL(request.url).pathname.split("/")
    try {
      return Response.json(await env.TREES.getByName(tree).run(action, path))
    } catch (error) {
      return new Response(String(error), { status: 500 })
    }
  },
}
