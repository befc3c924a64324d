import { OAuthProvider } from "@cloudflare/workers-oauth-provider"
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"

export class Private extends DurableObject {
  whose() { return this.ctx.id.name }
}

class Api extends WorkerEntrypoint {
  async fetch() {
    return Response.json(await this.env.Private.getByName(this.ctx.props.user).whose())
  }
}

const user = "u1"

const pages = {
  async fetch(incoming, { OAUTH_PROVIDER: oauth }) {
    if (incoming.url.endsWith("/revoke")) {
      const { items } = await oauth.listUserGrants(user)
      for (const { id } of items) await oauth.revokeGrant(id, user)
      return Response.json(items.length)
    }
    const request = await oauth.parseAuthRequest(incoming)
    const { redirectTo } = await oauth.completeAuthorization(
      { request, userId: user, metadata: {}, scope: request.scope, props: { user } })
    return Response.redirect(redirectTo)
  },
}

export default new OAuthProvider({
  apiRoute: "/api",
  apiHandler: Api,
  defaultHandler: pages,
  authorizeEndpoint: "/authorize",
  tokenEndpoint: "/token",
  clientRegistrationEndpoint: "/register",
  resourceMetadata: { resource: "http://127.0.0.1:7423/api" },
})
