import { run } from "../../cases.js"

const cases = {
  fetch: async env => (await env.BACK.fetch("http://back/path")).text(),
  entrypoint: env => env.PRICES.addTax(100),
  object: env => env.TALLY.getByName("a").readOwner(),
}

export default { fetch: (request, env) => run(cases, env) }
