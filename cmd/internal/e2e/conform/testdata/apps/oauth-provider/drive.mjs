import * as oauth from "@modelcontextprotocol/sdk/client/auth.js"
import { get, origin, send, step } from "../harness.mjs"

const back = "http://127.0.0.1:9100/back"
/** @type {any} what the client has learnt so far */
const known = { redirectUrl: back, redirectUri: back, resource: new URL("/api", origin) }
/** @type {{ access_token: string, refresh_token?: string } | undefined} */
let tokens

async function callApi() {
  const headers = tokens && { authorization: `Bearer ${tokens.access_token}` }
  const [status, body] = await get("/api", { headers })
  return [status, body.error ?? body]
}

await step("without a token", callApi)
await step("discovery", async () => {
  known.metadata = await oauth.discoverAuthorizationServerMetadata(origin)
  return known.metadata.token_endpoint
})
await step("register", async () => {
  const clientMetadata = { redirect_uris: [back] }
  known.clientInformation = await oauth.registerClient(origin, { ...known, clientMetadata })
  return known.clientInformation.token_endpoint_auth_method
})
await step("authorize with PKCE", async () => {
  const { authorizationUrl, codeVerifier } = await oauth.startAuthorization(origin, known)
  const { headers } = await send(authorizationUrl.href)
  const authorizationCode = new URL(headers.get("location")).searchParams.get("code")
  tokens = await oauth.exchangeAuthorization(origin, { ...known, codeVerifier, authorizationCode })
  return callApi()
})
await step("refresh", async () => {
  const refreshToken = tokens?.refresh_token
  tokens = await oauth.refreshAuthorization(origin, { ...known, refreshToken })
  return callApi()
})
await step("revoke", async () => [await get("/revoke"), await callApi()])
