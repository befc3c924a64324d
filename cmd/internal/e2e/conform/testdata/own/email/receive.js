import { EmailMessage } from "cloudflare:email"
import { chunks, thrown } from "../cases.js"
import { mime } from "./send.js"

const read = message => new Response(message.raw).text()

const reply = (message, headers) => message.reply(new EmailMessage(message.to, message.from,
  mime({ From: message.to, To: message.from, "Message-ID": "<2@example.com>",
    "In-Reply-To": message.headers.get("Message-ID"), ...headers })))

export const handlers = {
  envelope: message => [message.from, message.to, message.rawSize, message.canBeForwarded],
  headers: message => [message.headers instanceof Headers, ...message.headers],
  raw: read,
  async chunks(message) {
    const all = await chunks(message.raw)
    return [all[0] instanceof Uint8Array, new Blob(all).size === message.rawSize]
  },
  "read-twice": async message => [(await read(message)).length, await thrown(() => read(message))],
  "to-object": (message, env) => env.DESK.getByName("a").read(message.headers, message.raw),
  context: (_, env, ctx) => [typeof env.ANY.send, ctx.waitUntil(scheduler.wait(1))],
  send: (message, env) =>
    env.ANY.send({ from: message.to, to: message.from, subject: "Thanks", text: "Thanks." }),

  reject: message => void message.setReject("No such ticket"),
  async "reject-late"(message) {
    await scheduler.wait(5)
    message.setReject("Too late")
  },

  forward: message => message.forward("bob@example.com"),
  "forward-headers": message => message.forward("bob@example.com", new Headers({ "X-Id": "7" })),
  "forward-twice": message =>
    Promise.all([message.forward("bob@example.com"), message.forward("eve@example.com")]),
  "forward-read": message => read(message).then(() => message.forward("bob@example.com")),

  reply: message => reply(message),
  "reply-fields": message => message.reply({ from: message.to, subject: "Re", text: "Thanks." }),
  "reply-no-id": message => reply(message, { "Message-ID": undefined }),
  "reply-no-parent": message => reply(message, { "In-Reply-To": undefined }),
  "reply-other-parent": message => reply(message, { "In-Reply-To": "<9@example.org>" }),
  "reply-other-thread": message => reply(message, { References: "<9@example.org>" }),
  "reply-other-from": message => reply(message, { From: "boss@example.com" }),
  "reply-received": message => reply(message, { Received: "from a by b" }),
}
