import { createHash } from "node:crypto"
import { once } from "node:events"
import net from "node:net"
import { createInterface } from "node:readline"
import { get, step } from "../harness.mjs"

let message = ""

function answer(command) {
  if (command.startsWith("EHLO")) return "250-test\r\n250 AUTH PLAIN"
  if (command.startsWith("AUTH")) {
    return atob(command.split(" ")[2]) === "\0shop\0example" ? "235 welcome" : "535 wrong password"
  }
  if (command.includes("nobody")) return "550 no such user"
  return { DATA: "354 go on", QUIT: "221 bye" }[command] ?? "250 ok"
}

const server = net.createServer((socket) => {
  let inData = false
  socket.write("220 test\r\n")
  const lines = createInterface({ input: socket, crlfDelay: Infinity }).on("error", () => {})
  lines.on("line", (line) => {
    if (inData && line !== ".") {
      message += `${line}\n`
      return
    }
    socket.write(`${inData ? "250 queued" : answer(line)}\r\n`)
    inData = line === "DATA"
    if (inData) message = ""
  })
})
await once(server.listen(9100, "127.0.0.1"), "listening")

/** Returns the name, the size and the hash of each attachment of the last message. */
const listAttachments = () => [...message.matchAll(/filename=(\S+)\n\n([^-]*)/g)].map((match) => {
  const bytes = Buffer.from(match[2], "base64")
  return [match[1], bytes.length, createHash("md5").update(bytes).digest("hex")]
})

await step("a plain message", () => get("/plain"))
await step("its subject and text", () => message.match(/^Subject: .*|^Hello$/gm))
await step("a message with attachments", () => get("/attachments"))
await step("the attachments", listAttachments)
await step("an unknown recipient", () => get("/refused"))
