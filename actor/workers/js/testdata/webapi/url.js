/* global test, is, thrown */

test("parts", () => {
  const parts = (u) =>
    [u.origin, u.username, u.password, u.host, u.port, u.pathname, u.search, u.hash]
  is(parts(new URL("http://localhost:8787/a/b?c=d")),
    ["http://localhost:8787", "", "", "localhost:8787", "8787", "/a/b", "?c=d", ""])
  is(parts(new URL(" HTTPS://u:p@Bücher.example:443/a/../^ \ud800?'#`")),
    ["https://xn--bcher-kva.example", "u", "p", "xn--bcher-kva.example", "", "/%5E%20%EF%BF%BD",
      "?%27", "#%60"])
  is([new URL("blob:https://a/b").origin, new URL("data:,a").origin], ["https://a", "null"])
  is(new URL("../c", new URL("ws://[0::1]/a/b/")), "ws://[::1]/a/c")
})

test("what is no URL", async () => {
  is(await thrown(() => new URL("/a")), "TypeError: Invalid URL string.")
  is([URL.canParse("http://a/", ""), URL.canParse("a", "http://b"), URL.parse("http://a:99999/")],
    [false, true, null])
})

test("setters", () => {
  const url = new URL("http://a/")
  Object.assign(url, { protocol: "wss", username: "ü", password: ":", host: "b:1", hostname: "c",
    pathname: "d?", search: "e#", hash: "f" })
  url.port = "x"
  is(url, "wss://%C3%BC:%3A@c:1/d%3F?e%23#f")
})

test("a URL and its params follow each other", () => {
  const url = new URL("http://a/#?"), params = url.searchParams
  params.append("a b", "$&~*")
  is([url.href, url.search], ["http://a/?a+b=%24%26%7E*#?", "?a+b=%24%26%7E*"])
  params.delete("a b")
  is(url, "http://a/#?")
  url.search = "??x=1"
  is([...params], [["?x", "1"]])
  url.href = "http://b/?y"
  is([params === url.searchParams, params.get("y")], [true, ""])
})

test("params", () => {
  const params = new URLSearchParams("?b=1&&a=%zz%41+;&b=%ff=&c%")
  is([...params], [["b", "1"], ["a", "%zzA ;"], ["b", "\ufffd="], ["c%", ""]])
  is([params.size, params.has("b", "2"), params.getAll("b").length, params.get("z")],
    [4, false, 2, null])
  params.set("b", 2)
  params.sort()
  is([...params.keys().map((key) => key + params.get(key))], ["a%zzA ;", "b2", "c%"])
  is(`${new URLSearchParams({ a: 1 })} ${new URLSearchParams(new Map([["\ud800", null]]))}`,
    "a=1 %EF%BF%BD=null")
})

test("URL.parse takes a URL that grows long by its escapes", () => {
  const text = `http://a/${"é".repeat(4000)}#b`
  is([URL.parse(text).href, URL.parse("c", "http://a/b"), URL.parse("c")],
    [new URL(text).href, "http://a/c", null])
})
