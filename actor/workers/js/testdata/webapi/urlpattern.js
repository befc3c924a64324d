/* global test, is, thrown */

const groups = (pathname, path) =>
  new URLPattern({ pathname }).exec(`https://a.test${path}`)?.pathname.groups ?? null

test("groups of a path", () => {
  is(groups("/books/:id", "/books/7?x#y"), { id: "7" })
  is(groups("/books/:id", "/books/7/8"), null)
  is(Object.entries(groups("/books/:id?", "/books")), [["id", undefined]])
  is(groups("/files/:path+", "/files/a/b"), { path: "a/b" })
  is(groups("/:n(\\d+){.:ext}?/*", "/12.json/x/y"), { 0: "x/y", n: "12", ext: "json" })
  is(groups("/((?!api|_next).*)", "/about"), { 0: "about" })
  is(groups("/((?!api|_next).*)", "/api/a"), null)
  is(groups("/café/:größe", "/café/1"), { größe: "1" })
  is([groups("/([^/]+)", "/a"), groups("/([[a-z]--a])", "/a")], [{ 0: "a" }, null])
  is(groups("/a.b", "/aXb"), null)
  is(groups("/", "/"), {})
})

test("a string splits into components", () => {
  const parts = (p) => [p.protocol, p.hostname, p.port, p.pathname, p.search, p.hash]
  is(parts(new URLPattern("http{s}?://:sub.Example.com/a/:b?\\?c=:d#e")),
    ["http{s}?", ":sub.example.com", "", "/a/:b?", "c=:d", "e"])
  is(parts(new URLPattern("https://a.test:443")), ["https", "a.test", "", "*", "*", "*"])
  is(parts(new URLPattern("b/:c", new URL("http://[::1]:81/a/z?q"))),
    ["http", "[\\:\\:1]", "81", "/a/b/:c", "*", "*"])
})

test("inputs and options", () => {
  const pattern = new URLPattern("/A/:b", "https://a.test", { ignoreCase: true })
  is([pattern.test("/a/1", "https://a.test"), pattern.test("https://b.test/a/1"),
    pattern.test(new URL("https://a.test/a/1")), pattern.test("no URL")],
  [true, false, true, false])
  is(new URLPattern({ search: "q=:q" }).exec({ search: "?q=a b" }).search,
    { input: "q=a%20b", groups: { q: "a%20b" } })
  is([pattern.hasRegExpGroups, new URLPattern({ port: "(80|81)" }).hasRegExpGroups], [false, true])
})

test("an input that has changed is read anew", () => {
  const pattern = new URLPattern({ pathname: "/a/:id" })
  const id = (...args) => pattern.exec(...args)?.pathname.groups.id ?? null
  const input = { pathname: "/a/1" }, base = new URL("https://a.test/a/")
  is([id(input), id(Object.assign(input, { pathname: "/a/2" }))], ["1", "2"])
  is([id({ pathname: "3" }), id({ pathname: "3", baseURL: base }), id({ pathname: "3" })],
    [null, "3", null])
  is([id("4", base), id("4", Object.assign(base, { pathname: "/b/" })), id("4")], ["4", null, null])
  is([id("/a/5", base), id("/a/5"), id("/a/5", base)], ["5", null, "5"])
})

test("a change to a result reaches no later call", () => {
  const pattern = new URLPattern({ pathname: "/:id" }), first = pattern.exec({ pathname: "/1" })
  first.inputs[0].pathname = "/2"
  first.hash.groups[0] = first.hash.input = "changed"
  is(pattern.exec({ pathname: "/1" }).hash, { input: "", groups: { 0: "" } })
  pattern.exec({ pathname: "/3" }).inputs[0].pathname = "/4"
  is(pattern.exec({ pathname: "/4" }).pathname.groups, { id: "4" })
})

test("wildcards", () => {
  const found = new URLPattern({ pathname: "/a" }).exec("https://a.test/a?b\u2028")
  is(Object.keys(found).join(" "),
    "inputs protocol username password hostname port pathname search hash")
  is(found.search, { input: "b%E2%80%A8", groups: { 0: "b%E2%80%A8" } })
  is([new URLPattern().test("a:b"), new URLPattern().test("no URL")], [true, false])
  is(new URLPattern().exec({ pathname: "/a/../b c" }).pathname.input, "/b%20c")
})

test("what is no pattern", async () => {
  is(await thrown(() => new URLPattern({ pathname: "/:a/:a" })),
    "TypeError: URLPattern: invalid pattern '/:a/:a': two groups are named a")
  for (const input of ["/a", { pathname: "/{a" }, { pathname: "/(a" }, { hostname: "a b" }]) {
    is((await thrown(() => new URLPattern(input))).split(":")[0], "TypeError")
  }
})
