export { Tally } from "./worker.js"

const code = {
  compatibilityDate: "2025-01-01",
  mainModule: "main.js",
  modules: { "main.js": "export default { fetch: () => new Response('loaded ' + 6 * 7) }" },
}

export default { fetch: (request, env) => env.LOADER.load(code).getEntrypoint().fetch(request) }
