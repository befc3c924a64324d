import { EmailMessage } from "cloudflare:email"
import { env } from "cloudflare:workers"
import { bytes, thrown } from "../cases.js"

const from = "app@example.com", to = "ann@example.org", other = "eve@example.org"
const usual = { from, to, subject: "Hello", text: "Hello, Ann." }

/** Returns the text of a message. It omits the headers that are undefined. */
export function mime(headers) {
  const given = Object.entries(headers).filter(([, value]) => value !== undefined)
  return given.map(([name, value]) => `${name}: ${value}\r\n`).join("") + "\r\nHello.\r\n"
}

const text = headers =>
  mime({ From: from, To: to, Subject: "Hello", "Message-ID": "<1@example.com>", ...headers })
const send = (changes, binding = env.ANY) => binding.send({ ...usual, ...changes })
const sendRaw = content => env.ANY.send(new EmailMessage(from, to, content))
const attach = (content, changes) => send({ attachments: [
  { content, filename: "a.txt", type: "text/plain", disposition: "attachment", ...changes }] })

export const fields = {
  text: () => send(),
  html: () => send({ text: undefined, html: "<p>Hello</p>" }),
  "text and html": () => send({ html: "<p>Hello</p>" }),
  umlauts: () => send({ subject: "Grüße 👋", text: "Schöne Grüße\n.\n" }),
  "names in objects": () =>
    send({ from: { name: 'The "App"', email: from }, to: { name: "Müller, Ann", email: to } }),
  "names in strings": () => send({ from: `App <${from}>`, to: `"Müller, Ann" <${to}>` }),
  "an unquoted name": () => send({ from: `App, Inc. [beta] <${from}>` }),
  "an empty name": () => send({ from: { name: "", email: from } }),
  lists: () => send({ to: [to, { name: "Eve", email: other }], cc: [from], bcc: other }),
  "empty lists": () => send({ cc: [], bcc: [], attachments: [], headers: {} }),
  "undefined fields": () =>
    send({ cc: undefined, replyTo: undefined, attachments: undefined, headers: undefined }),
  "only bcc": () => send({ to: undefined, bcc: to }),
  "fifty recipients": () => send({ to: Array.from({ length: 50 }, (_, i) => `${i}@example.org`) }),
  replyTo: () => send({ replyTo: { name: "Eve", email: other } }),
  headers: () => send({ headers: { "X-Ticket": "7", "In-Reply-To": "<0@example.org>",
    References: "<0@example.org>", "List-Unsubscribe": "<https://example.com/stop>" } }),
  "attached base64": () => attach(btoa("content")),
  "attached text": () => attach("a,b\n1,2\n"),
  "attached bytes": () => attach(bytes("content").subarray(1)),
  "attached buffer": () => attach(bytes("content").buffer),
  "a type with a charset": () => attach(bytes("a"), { type: "text/csv; charset=utf-8" }),
  "inline image": () =>
    attach(bytes("GIF89a"), { type: "image/gif", disposition: "inline", contentId: "logo" }),
  "no recipient": () => send({ to: [] }),
  "no sender": async () => await thrown(() => send({ from: undefined })) !== "nothing",
  "no message": () => thrown(() => env.ANY.send()),
  "ten at once": async () => {
    const results = await Promise.all(Array.from({ length: 10 }, () => send()))
    return new Set(results.map(result => result.messageId)).size
  },
  "from an object": () => env.DESK.getByName("a").send(usual),
}

export const raw = {
  envelope() {
    const message = new EmailMessage(from, to, text())
    return [message.from, message.to]
  },
  string: () => sendRaw(text()),
  stream: () => sendRaw(new Response(text()).body),
  "bare line feeds": () => sendRaw(text().replaceAll("\r", "")),
  "an encoded name": () => sendRaw(text({ From: `=?utf-8?B?R3LDvMOfZQ==?= <${from}>` })),
  "another charset": () => sendRaw(text({ From: `=?windows-1252?Q?Gr=FC=DFe?= <${from}>` })),
  "a folded header": () => sendRaw(text({ From: `App\r\n <${from}>` })),
  "another To": () => sendRaw(text({ To: other })),
  "another From": () => sendRaw(text({ From: other })),
  "no Message-ID": () => sendRaw(text({ "Message-ID": undefined })),
  Received: () => sendRaw(text({ Received: "from a by b" })),
}

export const restrictions = {
  "the destination": () => send({}, env.TO_ONE),
  "the destination with a name": () => send({ to: `Ann <${to}>` }, env.TO_ONE),
  "another destination": () => send({ to: other }, env.TO_ONE),
  "another destination, raw": () => env.TO_ONE.send(new EmailMessage(from, other, text())),
  "listed destinations": () => send({ cc: "bob@example.org" }, env.TO_SOME),
  "unlisted cc": () => send({ cc: other }, env.TO_SOME),
  "unlisted bcc": () => send({ bcc: [to, { name: to, email: other }] }, env.TO_SOME),
  "the sender": () => send({ from: { name: "App", email: from } }, env.FROM_ONE),
  "another sender": () => send({ from: "boss@example.com" }, env.FROM_ONE),
  "another sender, raw": () =>
    env.FROM_ONE.send(new EmailMessage(other, to, text({ From: other }))),
}
