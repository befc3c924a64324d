export default {
  fetch: (request, env) =>
    new Response(Object.keys(env).sort().map((name) => `${name}: [${env[name]}]`).join("\n")),
}
