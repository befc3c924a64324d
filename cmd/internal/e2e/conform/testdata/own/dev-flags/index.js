export default { fetch: (request, env) => Response.json(Object.entries(env).sort()) }
