// Uses the servers of drive.mjs through cloudflare:sockets, node:net and node:tls.
import { connect } from "cloudflare:sockets"
import { once } from "node:events"
import net from "node:net"
import tls from "node:tls"

const ECHO = "localhost:9101", GREETER = "localhost:9102", SECURE = "localhost:9103"
const UPGRADER = "localhost:9104", NOBODY = "localhost:9105"

/** @param {any} socket @param {string} text */
async function send(socket, text) {
  const writer = socket.writable.getWriter()
  await writer.write(new TextEncoder().encode(text))
  writer.releaseLock()
}

/** @param {any} socket @param {string} text */
async function ask(socket, text) {
  await send(socket, text)
  const reader = socket.readable.getReader(), { value } = await reader.read()
  reader.releaseLock()
  return new TextDecoder().decode(value)
}

/** @param {any} socket */
async function readAll(socket) {
  let text = ""
  for await (const piece of socket.readable) text += new TextDecoder().decode(piece)
  return text
}

/** @param {() => unknown} action */
const attempt = async (action) => {
  try {
    return await action() ?? "ok"
  } catch (error) {
    return String(error)
  }
}

/** @param {() => unknown} action */
const fails = (action) => Promise.resolve().then(action).then(() => false, () => true)

/** @type {Record<string, () => unknown>} */
const cases = {
  async echo() {
    const socket = connect({ hostname: "localhost", port: 9101 })
    return [(await socket.opened).remoteAddress, await ask(socket, "é"), socket.secureTransport,
      socket.upgraded, await attempt(() => socket.close()), await attempt(() => socket.closed),
      await attempt(() => send(socket, "late"))]
  },
  async "the server ends"() {
    const socket = connect(GREETER)
    return [await readAll(socket), await attempt(() => socket.closed),
      await attempt(() => send(socket, "late"))]
  },
  async "half open"() {
    const socket = connect(GREETER, { allowHalfOpen: true })
    return [await readAll(socket), await attempt(() => send(socket, "late")),
      await attempt(() => socket.close())]
  },
  async "the client ends"() {
    const socket = connect(ECHO, { allowHalfOpen: true })
    await send(socket, "last")
    await socket.writable.close()
    return readAll(socket)
  },
  async "own buffer"() {
    const socket = connect(GREETER)
    const { value } = await socket.readable.getReader({ mode: "byob" }).read(new Uint8Array(2))
    return new TextDecoder().decode(value)
  },
  async large() {
    const socket = connect(ECHO), writer = socket.writable.getWriter()
    let size = 0
    const counted = socket.readable.pipeTo(new WritableStream({
      write(piece) { size += piece.length },
    }))
    for (let i = 0; i < 5; i++) await writer.write(new Uint8Array(4 << 20))
    await writer.close()
    return counted.then(() => size)
  },
  async nobody() {
    const socket = connect(NOBODY)
    return [await attempt(() => socket.opened), await attempt(() => socket.closed)]
  },
  tls: () => ask(connect(SECURE, { secureTransport: "on" }), "secret"),
  "tls with a wrong name": () =>
    fails(() => ask(connect("127.0.0.1:9103", { secureTransport: "on" }), "secret")),
  async startTls() {
    const plain = connect(UPGRADER, { secureTransport: "starttls" })
    const answer = await ask(plain, "upgrade"), secure = plain.startTls()
    return [answer, await ask(secure, "secret"), await attempt(() => plain.closed), plain.upgraded,
      secure.secureTransport, await attempt(() => plain.startTls()),
      await attempt(() => secure.startTls()), await fails(() => send(plain, "late"))]
  },
  mistakes: () => Promise.all([
    () => connect(ECHO).startTls(), () => connect(ECHO, { secureTransport: "maybe" }),
    () => connect(""), () => connect("localhost"), () => connect("a b:1"),
    () => connect("localhost:70000"), () => connect({ hostname: "a/b", port: 1 }),
    () => connect(ECHO).writable.getWriter().write(1),
  ].map(attempt)),
  async net() {
    const socket = net.connect(9101, "localhost"), /** @type {unknown[]} */ events = []
    for (const name of ["connect", "ready", "data", "end", "close"]) {
      socket.on(name, (value) => events.push(name === "data" ? value : name))
    }
    socket.setEncoding("utf8").write("é")
    await once(socket, "data")
    await once(socket.end(), "close")
    return [events, socket.bytesRead, socket.bytesWritten, socket.destroyed]
  },
  async "net as an iterator"() {
    let text = ""
    for await (const piece of net.createConnection({ host: "localhost", port: 9102 })) text += piece
    return text
  },
  async "net times out"() {
    const socket = net.connect(9101, "localhost").setTimeout(50)
    await once(socket, "timeout")
    return socket.destroy().readyState
  },
  "net to nobody": () => fails(() => once(net.connect(9105, "localhost"), "data")),
  async "node:tls"() {
    const socket = tls.connect(9103, "localhost")
    socket.write("secret")
    return [String(await once(socket, "data")), socket.encrypted]
  },
  async "node:tls upgrades"() {
    const plain = net.connect(9104, "localhost")
    plain.write("upgrade")
    await once(plain, "data")
    const socket = tls.connect({ socket: plain, servername: "localhost" })
    await once(socket, "secureConnect")
    socket.write("secret")
    return String(await once(socket, "data"))
  },
}

export default {
  /** @param {Request} request */
  async fetch(request) {
    const name = decodeURIComponent(new URL(request.url).pathname.slice(1))
    return Response.json(name ? await attempt(cases[name]) : Object.keys(cases))
  },
}
