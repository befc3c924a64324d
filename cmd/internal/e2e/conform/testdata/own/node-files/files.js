import fs from "node:fs"
import promises from "node:fs/promises"
import { pipeline } from "node:stream/promises"
import { promisify } from "node:util"
import { chunks, outcome } from "../cases.js"

const text = (path) => fs.readFileSync(path, "utf8")

/** Returns the code of what each function throws. */
async function codes(...all) {
  const found = []
  for (const fn of all) found.push((await outcome(fn))?.code)
  return found
}

export const cases = {
  async "streams with their own fs"() {
    const used = new Set(), own = {}
    for (const name of ["open", "read", "write", "close"]) {
      own[name] = (...args) => used.add(name) && fs[name](...args)
    }

    await new Promise(resolve =>
      fs.createWriteStream("/tmp/own", { fs: own }).on("close", resolve).end("text"))
    const read = await fs.createReadStream("/tmp/own", { fs: own }).toArray()
    fs.rmSync("/tmp/own")
    return [read.join(""), used]
  },
  "the root": () => [fs.readdirSync("/"), fs.readdirSync("/dev"), fs.existsSync("/etc/passwd"),
    fs.existsSync("/tmp/../proc/self"), fs.readdirSync("/bundle").length > 0],
  "a module of text": () => [text("/bundle/data/note.txt"), fs.readdirSync("data")],
  "write and read": () => {
    fs.writeFileSync("/tmp/a", "hä")
    fs.appendFileSync(new URL("file:///tmp/a"), new Uint8Array([33]))
    fs.writeFileSync("/tmp/hex", "6162", "hex")
    return [text("/tmp/a"), fs.readFileSync(Buffer.from("/tmp/hex")), text("../tmp/./a")]
  },
  stat: () => ["/tmp/a", "/tmp", "/bundle", "/dev/null"].map((path) => {
    const stats = fs.statSync(path)
    return [stats.mode, stats.size, stats.isFile(), stats.isDirectory(), stats.mtime,
      stats instanceof fs.Stats]
  }),
  "stat with options": () => [fs.statSync("/tmp/a", { bigint: true }).size,
    fs.statSync("/tmp/no", { throwIfNoEntry: false })],
  utimes: () => {
    fs.utimesSync("/tmp/a", new Date(1000), new Date(2000))
    return fs.statSync("/tmp/a").mtimeMs
  },
  directories: () => [fs.mkdirSync("/tmp/d/e/f", { recursive: true }),
    fs.mkdirSync("/tmp/d", { recursive: true }), void fs.writeFileSync("/tmp/d/e/g.txt", "g"),
    fs.readdirSync("/tmp/d", { recursive: true }).sort(),
    fs.readdirSync("/tmp/d/e", { withFileTypes: true }).map((e) => [e.name, e.isFile()]),
    fs.statSync(fs.mkdtempSync("/tmp/t-")).isDirectory()],
  "mkdir of what exists": () => codes(() => fs.mkdirSync("/tmp/d"), () => fs.mkdirSync("/tmp/a"),
    () => fs.mkdirSync("/tmp/a/b", { recursive: true })),
  "missing files": () => codes(() => text("/tmp/no"), () => text("no"),
    () => fs.statSync("/tmp/no"),
    () => fs.writeFileSync("/tmp/no/a", ""), () => fs.mkdirSync("/tmp/no/a"),
    () => fs.unlinkSync("/tmp/no"), () => fs.rmSync("/tmp/no"),
    () => fs.rmSync("/tmp/no", { force: true }), () => fs.renameSync("/tmp/no", "/tmp/x"),
    () => fs.accessSync("/tmp/no"), () => fs.openSync("/tmp/no")),
  "wrong kinds": () => codes(() => text("/tmp"), () => fs.readdirSync("/tmp/a"),
    () => fs.rmdirSync("/tmp/d"), () => fs.rmSync("/tmp/d"), () => fs.unlinkSync("/tmp/d"),
    () => fs.rmdirSync("/tmp/a"), () => fs.openSync("/tmp/a", "wx"),
    () => fs.writeFileSync("/tmp/d", ""), () => fs.readlinkSync("/tmp/a"), () => text("/tmp/a/b")),
  "only /tmp can be written": () => codes(() => fs.writeFileSync("/a", ""),
    () => fs.writeFileSync("/bundle/a", ""), () => fs.mkdirSync("/etc"),
    () => fs.rmSync("/dev/null"), () => fs.writeFileSync("/dev/full", "a"),
    () => fs.truncateSync("/tmp/a", 2 ** 28)),
  "wrong arguments": () => codes(() => text({}), () => text("/tmp/\0"),
    () => fs.writeFileSync("/tmp/b", 1), () => fs.readFile("/tmp/a"), () => fs.fstatSync(999)),
  descriptors: () => {
    const fd = fs.openSync("/tmp/fd", "w+"), bytes = Buffer.alloc(4)
    const counts = [fs.writeSync(fd, "abc"), fs.writeSync(fd, Buffer.from("xdefx"), 1, 3),
      fs.writeSync(fd, "B", 1), fs.writevSync(fd, [Buffer.from("g"), Buffer.from("h")]),
      fs.readSync(fd, bytes, 1, 3, 0), fs.readSync(fd, bytes)]
    fs.ftruncateSync(fd, 10)
    counts.push(fs.fstatSync(fd).size)
    fs.closeSync(fd)
    return [counts, bytes, fs.readFileSync("/tmp/fd")]
  },
  devices: () => {
    const bytes = Buffer.from("ab")
    fs.writeFileSync("/dev/null", "a")
    return [text("/dev/null"), fs.readSync(fs.openSync("/dev/zero"), bytes), bytes,
      fs.readSync(fs.openSync("/dev/random"), Buffer.alloc(8))]
  },
  links: () => {
    fs.symlinkSync("/tmp/d/e", "/tmp/link")
    fs.linkSync("/tmp/hex", "/tmp/same")
    fs.appendFileSync("/tmp/same", "c")
    return [text("/tmp/link/g.txt"), fs.readlinkSync("/tmp/link"), fs.realpathSync("/tmp/link"),
      fs.lstatSync("/tmp/link").isSymbolicLink(), text("/tmp/hex")]
  },
  "copy, rename and remove": () => {
    fs.cpSync("/tmp/d", "/tmp/copy", { recursive: true })
    fs.copyFileSync("/tmp/a", "/tmp/copy/a")
    fs.renameSync("/tmp/copy", "/tmp/moved")
    const names = fs.readdirSync("/tmp/moved", { recursive: true }).sort()
    fs.rmSync("/tmp/moved", { recursive: true })
    return [names, fs.existsSync("/tmp/moved"), fs.existsSync("/tmp/copy")]
  },
  glob: () => [fs.globSync("**/*.txt", { cwd: "/tmp/d" }), fs.globSync("{a,h?x}", { cwd: "/tmp" })
    .sort()],
  callbacks: async () => {
    await promisify(fs.writeFile)("/tmp/cb", "x")
    return [await promisify(fs.readFile)("/tmp/cb", "utf8"),
      await new Promise((resolve) => fs.stat("/tmp/no", (error) => resolve(error.code))),
      await new Promise((resolve) => fs.read(fs.openSync("/tmp/cb"), Buffer.alloc(2), 0, 2, 0,
        (...args) => resolve(args)))]
  },
  promises: async () => {
    const handle = await promises.open("/tmp/p", "w+")
    const results = [(await handle.write("hello")).bytesWritten, (await handle.stat()).size,
      await handle.read(Buffer.alloc(2), 0, 2, 1)]
    await handle.close()
    return [results, await promises.readFile("/tmp/p", "utf8"),
      (await chunks(await promises.opendir("/tmp/d"))).map((entry) => entry.name),
      await codes(() => promises.readFile("/tmp/no"), () => handle.stat())]
  },
  streams: async () => {
    const size = 200_000
    fs.writeFileSync("/tmp/large", "x".repeat(size))
    await pipeline(fs.createReadStream("/tmp/large"), fs.createWriteStream("/tmp/out"))
    return [text("/tmp/out").length === size,
      await chunks(fs.createReadStream("/tmp/p", { start: 1, end: 3, encoding: "utf8" })),
      await codes(() => chunks(fs.createReadStream("/tmp/no")))]
  },
  "the events of a stream": () => new Promise((resolve) => {
    const stream = fs.createWriteStream("/tmp/p", { flags: "a" }), events = []
    for (const name of ["open", "ready", "finish"]) stream.on(name, () => events.push(name))
    stream.on("close", () => resolve([events, stream.bytesWritten, text("/tmp/p")])).end("!")
  }),
}
