// Sends mail to the SMTP server of drive.mjs.
import { Readable } from "node:stream"
import nodemailer from "nodemailer"

const letter = { from: "shop@example.com", to: "ann@example.com", subject: "Grüße", text: "Hello" }

const extras = {
  "/plain": () => ({}),
  "/attachments": () => ({ attachments: [
    { filename: "a.bin", content: Buffer.alloc(200_000, "0123456789") },
    { filename: "b.bin", content: Readable.from([Buffer.from("one"), Buffer.from("two")]) },
  ] }),
  "/refused": () => ({ to: "nobody@example.com" }),
}

export default {
  async fetch(request) {
    const transport = nodemailer.createTransport(
      { host: "127.0.0.1", port: 9100, auth: { user: "shop", pass: "example" } })
    const mail = { ...letter, ...extras[new URL(request.url).pathname]() }
    try {
      const { accepted, response } = await transport.sendMail(mail)
      return Response.json({ accepted, response })
    } catch (error) {
      return Response.json([error.code, error.message], { status: 502 })
    }
  },
}
