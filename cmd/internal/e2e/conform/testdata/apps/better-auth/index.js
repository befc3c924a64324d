import { betterAuth } from "better-auth"
import { getMigrations } from "better-auth/db/migration"
import { jwt, organization } from "better-auth/plugins"

let auth

export default {
  async fetch(request, env) {
    const options = {
      database: env.DB,
      baseURL: "http://127.0.0.1:7423",
      secret: "only-for-this-example-0123456789abcdef",
      telemetry: { enabled: false },
      emailAndPassword: { enabled: true },
      plugins: [jwt(), organization()],
    }
    if (request.url.endsWith("/migrate")) {
      const { toBeCreated, runMigrations } = await getMigrations(options)
      await runMigrations()
      return Response.json(toBeCreated.map(({ table }) => table))
    }
    auth ??= betterAuth(options)
    return auth.handler(request)
  },
}
