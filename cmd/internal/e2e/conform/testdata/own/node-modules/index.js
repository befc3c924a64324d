// The small modules of Node.js, and those that can only be imported.
import { spawn } from "child_process"
import cluster from "node:cluster"
import { Console } from "node:console"
import constants from "node:constants"
import * as dns from "node:dns"
import { EventEmitter } from "node:events"
import { constants as http2 } from "node:http2"
import { builtinModules, createRequire, isBuiltin } from "node:module"
import net from "node:net"
import os from "node:os"
import { performance as timing, PerformanceObserver } from "node:perf_hooks"
import punycode from "node:punycode"
import querystring from "querystring"
import { isatty } from "node:tty"
import url from "node:url"
import vm from "node:vm"
import { isMainThread, parentPort } from "node:worker_threads"
import { outcome, run, thrown } from "../cases.js"

// A package may begin this while it loads, and never need the result.
const compile = () => WebAssembly.compile(new Uint8Array([0, 97, 115, 109, 1, 0, 0]))
compile().catch(() => {})

const codeOf = async (fn) => (await outcome(fn))?.code

/** Returns the fields of a legacy URL that are set. */
const fields = (...args) => Object.entries(url.parse(...args)).filter(([, value]) => value !== null)
  .map(([name, value]) => `${name}=${typeof value === "object" ? JSON.stringify(value) : value}`)
  .sort().join(" ")

const urls = ["http://u:p%40@Example.COM:8080/a/../b c?x=1&x=2#h", "/a/b?c=d", "//a/b", "a/b#c", "",
  "mailto:ann@example.com", "file:///tmp/a", "http://[::1]:80", "https://bücher.example/ä?ö",
  "http://a\\b\\c?d\\e", " http://a/{b}'c ", "postgres://u:p@h:5432/db?ssl=1", "http://a?b",
  "javascript:alert(1)", "?a", "#a", "http:/a", "http://a:/b", "smtp://a%40b:c@h", "http://a;b/c",
  "/a@b?c d", "data:text/plain;base64,YQ=="]

const relatives = ["g", "./g", "g/", "/g", "//g", "?y", "g?y#s", "#s", "", ".", "..", "../g",
  "../..", "../../../g", "/./g", "g/../h", "https://x/y/../z", "http:g", "http://x", "mailto:a@b"]

const cases = {
  "the tag of process": () => Object.prototype.toString.call(process),
  "process is an emitter": () => {
    const calls = []
    process.prependOnceListener("tick", (n) => calls.push(`first ${n}`))
    process.on("tick", (n) => calls.push(`then ${n}`))
    return [process.emit("tick", 1), process.emit("tick", 2), calls, process.listenerCount("tick"),
      process.rawListeners("tick").length, process.eventNames().includes("tick")]
  },
  "process is an EventEmitter": () => process instanceof EventEmitter,
  "a compilation that fails": () => thrown(compile),

  os: () => [os.EOL, os.platform(), os.endianness(), os.devNull, os.loadavg(),
    os.constants.signals.SIGTERM, os.constants.errno.ENOENT],
  constants: () => [constants.O_RDWR, constants.ENOENT, constants.SIGINT, constants.S_IFDIR,
    http2.HTTP2_HEADER_PATH, http2.HTTP_STATUS_NOT_FOUND, http2.NGHTTP2_CANCEL, dns.NODATA],
  "one thread": () => [isMainThread, parentPort, cluster.isPrimary, isatty(1)],
  net: () => [net.isIP("::1"), net.isIPv4("1.2.3.4"), typeof net.Socket, typeof net.connect],
  "only the use throws": async () => [await thrown(() => spawn("ls")),
    await thrown(() => vm.runInNewContext("1")),
    await thrown(async () => new (await import("node:wasi")).WASI())],
  module: async () => [isBuiltin("fs"), isBuiltin("node:os"), isBuiltin("left-pad"),
    builtinModules.includes("url"), createRequire("/a.js")("node:path").sep,
    await thrown(() => createRequire("/a.js")("left-pad"))],
  getBuiltinModule: () => [process.getBuiltinModule("url").parse("/a").path,
    process.getBuiltinModule("left-pad")],
  "require and import": async () => [require("querystring") === querystring,
    (await import("node:os")).default === os, (await import("url")).parse === url.parse,
    typeof require("node:stream"), require("node:path/win32").basename("a/b")],
  perf_hooks: () => [typeof timing.now(), typeof PerformanceObserver, typeof Console],

  punycode: () => ["mañana", "例え", "☃-⌘", "a", "💩x"].map((text) =>
    [punycode.encode(text), punycode.decode(punycode.encode(text)) === text]),
  "punycode of domains": () => [punycode.toASCII("ann@bücher.example"),
    punycode.toUnicode("xn--bcher-kva.example")],

  "querystring.parse": () => ["a=1&a=2&b&=c&&d=%zz&e=x+y%20%C3%A4&f=%E4&g==", "__proto__=1", ""]
    .map((text) => querystring.parse(text)),
  "querystring.parse with options": () => [querystring.parse("a:1;;b:2", ";;", ":"),
    querystring.parse("a=1&b=2&c=3", null, null, { maxKeys: 2 }),
    querystring.parse("a=b+c", null, null, { decodeURIComponent: (text) => `<${text}>` })],
  "querystring.stringify": () => [querystring.stringify(
    { a: [1, "ä b"], b: null, c: true, d: NaN, e: [], f: {}, "g&": 1n }),
  querystring.stringify({ a: 1, b: 2 }, ";", ":"), querystring.escape("!'()*~+/"),
  querystring.unescape("a+%41%")],

  ...Object.fromEntries(urls.map((text) => [`url.parse(${text})`, () => fields(text)])),
  "url.parse with options": () => [fields("/a?b=1&b=2", true), fields("/a", true),
    fields("//a/b", false, true)],
  "url.resolve": () => relatives.map((to) => url.resolve("http://u@a/b/c/d?q#f", to)),
  "url.resolve from a path": () => [["/a/b", "c"], ["a/b", "../../c"], ["", "a"], ["/a", "//b/c"],
    ["a", "/b"], ["http://a", "b"]].map((pair) => url.resolve(...pair)),
  "url.format": () => [
    { protocol: "https", hostname: "::1", port: 1, pathname: "a?b", query: { c: [1, 2] },
      hash: "d" },
    { host: "a", auth: "u:p w", search: "b#c" }, { protocol: "x:", host: "a", pathname: "b" },
    { protocol: "x", slashes: true, host: "a" }, { protocol: "file", pathname: "/a" }, {},
    { pathname: "/a", query: {} }, "HTTP://A/b c"].map((value) => url.format(value)),
  "url.format of a URL": () => url.format(new URL("https://u:p@xn--bcher-kva.example/a?b#c"),
    { auth: false, fragment: false, search: false, unicode: true }),
  "file URLs": async () => [url.pathToFileURL("/a b/#c%").href, url.fileURLToPath("file:///a%20b"),
    await codeOf(() => url.fileURLToPath("http://a")),
    await codeOf(() => url.fileURLToPath("file:///a%2Fb"))],
  domains: () => [url.domainToASCII("bücher.example"),
    url.domainToUnicode("xn--bcher-kva.example")],
  urlToHttpOptions: () => {
    const { auth, hostname, port, path } = url.urlToHttpOptions(new URL("http://u:p@[::1]:81/a?b"))
    return [auth, hostname, port, path]
  },
}

export default { fetch: () => run(cases) }
