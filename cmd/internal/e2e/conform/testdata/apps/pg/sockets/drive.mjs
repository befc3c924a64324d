import { once } from "node:events"
import { readFileSync } from "node:fs"
import net from "node:net"
import tls from "node:tls"
import { get, inTime, step } from "../../harness.mjs"

const pair = { cert: readFileSync("../server.crt"), key: readFileSync("../server.key") }
const ignore = () => {}
/** @param {net.Socket} socket */
const echo = (socket) => socket.on("error", ignore).pipe(socket)

const servers = [
  net.createServer({ allowHalfOpen: true }, echo),
  net.createServer({ allowHalfOpen: true }, (socket) => socket.on("error", ignore).end("hello")),
  tls.createServer(pair, echo),
  net.createServer((socket) => socket.on("error", ignore).once("data", () => {
    socket.write("go")
    echo(new tls.TLSSocket(socket, { isServer: true, ...pair }))
  })),
]
await Promise.all(servers.map((s, i) => once(s.listen(9101 + i, "127.0.0.1"), "listening")))

const [, names] = await get("/")
for (const name of names) await step(name, () => inTime(get(`/${name}`), 20_000))
