// node:stream, together with the runtime's modules and Web streams.
import { createHash } from "node:crypto"
import { EventEmitter } from "node:events"
import { Duplex, duplexPair, PassThrough, Readable, Transform, Writable } from "node:stream"
import { text } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"
import { createGunzip, createGzip } from "node:zlib"

const letters = () => Readable.from(["a", "b"], { objectMode: false })
const message = (error: Error) => error.message

const cases = {
  classes: () => [letters() instanceof EventEmitter, createHash("md5") instanceof Transform,
    Buffer.isBuffer(new PassThrough().end("a").read())],
  hash: () => text(letters().pipe(createHash("md5")).setEncoding("hex")),
  zlib: () => pipeline(letters(), createGzip(), createGunzip(), text),
  web: () => Promise.all([new Response(Readable.toWeb(letters())).text(),
    text(Readable.fromWeb(new Response("c").body)),
    text(letters().pipe(Duplex.fromWeb(new TransformStream()))),
    text(new Response("d").body.pipeThrough(Duplex.toWeb(new PassThrough())))]),
  errors: () => Promise.all([
    text(Readable.fromWeb(new ReadableStream({ pull: c => c.error(new Error("source")) }))),
    new Response("a").body.pipeTo(Writable.toWeb(
      new Writable({ write: (_, __, done) => done(new Error("sink")) }))),
  ].map(failing => failing.catch(message))),
  callbacks: () => Promise.all([
    new Promise(done => new PassThrough().end(error => done(String(error)))),
    new Promise(done => {
      const corked = new PassThrough()
      corked.cork()
      corked.write("a", error => done(error.code))
      corked.destroy()
    })]),
  pair() {
    const [one, other] = duplexPair()
    letters().pipe(one)
    return text(other)
  },
}

export default {
  fetch: async (request: Request) => Response.json(await cases[request.url.split("/").pop()]()),
}
