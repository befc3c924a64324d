import { Agent, getAgentByName, routeAgentEmail } from "agents"
import {
  createAddressBasedEmailResolver, createSecureReplyEmailResolver, signAgentHeaders,
} from "agents/email"
import PostalMime from "postal-mime"

const secret = "a secret for tests"

export class Desk extends Agent {
  initialState = []

  async onEmail(email) {
    const { subject, text } = await PostalMime.parse(await email.getRaw())
    this.setState([...this.state, [email.from, email.to, subject, text]])

    switch (subject) {
    case "reject":
      return email.setReject("Not wanted")
    case "forward":
      return email.forward("bob@example.com", new Headers({ "X-Desk": this.name }))
    case "reply":
      return this.replyToEmail(email, { fromName: "Desk", body: "Thanks.", secret })
    case "send":
      return this.sendEmail({ binding: this.env.EMAIL, from: email.to, to: email.from,
        subject: "News", text: "Hello.", inReplyTo: email.headers.get("Message-ID"), secret })
    }
  }

  onRequest() {
    return new Response(this.state.map(mail => JSON.stringify(mail)).join("\n"))
  }
}

const bySignature = createSecureReplyEmailResolver(secret)
const byAddress = createAddressBasedEmailResolver("Desk")

export default {
  async fetch(request, env) {
    const name = new URL(request.url).pathname.slice(1)
    if (name === "sign") return Response.json(await signAgentHeaders(secret, "desk", "two"))
    return (await getAgentByName(env.Desk, name)).fetch(request)
  },

  email: (message, env) => routeAgentEmail(message, env, {
    resolver: message.to.startsWith("replies@") ? bySignature : byAddress,
    onNoRoute: () => message.setReject("No route"),
  }),
}
