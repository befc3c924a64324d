import { createAuthClient } from "better-auth/client"
import { jwtClient, organizationClient } from "better-auth/client/plugins"
import { get, origin, readCookies, step } from "../harness.mjs"

let cookie = ""
const client = createAuthClient({
  baseURL: origin,
  plugins: [jwtClient(), organizationClient()],
  fetchOptions: {
    onRequest({ headers }) {
      headers.set("cookie", cookie)
      headers.set("origin", origin)
    },
    onResponse({ response }) { cookie = readCookies(response) || cookie },
  },
})

/**
 * Adds a step with a part of a call's data, or with its error.
 * @param {string} name
 * @param {Promise<{ data: any, error: any }>} call
 * @param {(data: any) => unknown} pick
 */
function check(name, call, pick = data => data) {
  return step(name, async () => {
    const { data, error } = await call
    return error ? [error.status, error.code] : pick(data)
  })
}

const user = { email: "user@example.com", password: "example password", name: "user" }

await step("migrate", () => get("/migrate"))
await step("migrate again", () => get("/migrate"))
await check("sign up", client.signUp.email(user), data => data.user.email)
await check("session", client.getSession(), data => data.user.name)
await check("organization", client.organization.create({ name: "o", slug: "o" }),
  data => data.members[0].role)
await check("jwt", client.token(),
  data => JSON.parse(Buffer.from(data.token.split(".")[0], "base64url").toString()).alg)
await check("sign out", client.signOut())
await check("wrong password", client.signIn.email({ ...user, password: "another one" }))
await check("sign in", client.signIn.email(user), data => data.user.email)
