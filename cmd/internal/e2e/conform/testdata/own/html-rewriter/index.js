/* global HTMLRewriter */
import { bytes, outcome, run } from "../cases.js"

const rewrite = (page, selector, handlers) =>
  new HTMLRewriter().on(selector, handlers).transform(new Response(page)).text()

const edit = (page, selector, element) => rewrite(page, selector, { element })

/** Returns what look returns or throws for each element. */
async function visit(page, selector, look) {
  const seen = []
  await edit(page, selector, async e => seen.push(await outcome(() => look(e))))
  return seen
}

/** Returns the tokens of a page, with each text in one piece. */
async function list(page) {
  const seen = []
  let text = ""
  await new HTMLRewriter().onDocument({
    doctype: d => seen.push({ ...d }),
    comments: c => seen.push([c.text]),
    text(t) {
      text += t.text
      if (t.lastInTextNode) [text] = ["", seen.push(text)]
    },
  }).on("*", { element: e => seen.push(`<${e.tagName}>`) }).transform(new Response(page)).text()
  return seen
}

const inCharset = (charset, body) =>
  new Response(body, { headers: { "content-type": `text/html; charset=${charset}` } })

const cases = {
  "untouched bytes": () => edit(`<A  B = 'c&amp;'\r\n d>\0&lt</A ></><a`, "a", e => e.tagName),
  attributes: () => visit(`<a B='&amp;' b=2 c d= e/f =g h=i/>`, "a", e => [...e.attributes]),
  "changed attributes": () => edit(`<A  B = 'c' d=1 D=2 e /></A >`, "a",
    e => e.setAttribute("E", `"<&'`).removeAttribute("d").setAttribute("New", 1)),
  "around and inside": () => edit("<p>a</p><br>", "*", e => {
    for (const n of "12") e.before(`<b${n}`).after(`&a${n}`).prepend(`p${n}`).append(`e${n}>`)
  }),
  "removed content": () => edit("<p>a<b>c</b></p><i>d</i><u>e</u><s>f</s>", "*", e => ({
    p: () => e.prepend("lost").setInnerContent("<new>", { html: true }).append("!"),
    b: () => e.before("lost").after("lost"),
    i: () => e.removeAndKeepContent().append("!"),
    u: () => e.replace("lost").replace("new").after("!"),
    s: () => e.remove().prepend("!"),
  })[e.tagName]()),
  "implied end tags": () => edit("<ul><li>a<li>b</ul><p>c", "li, p", e => e.append("!")),
  "end tags": () => edit("<p><b>a</B ></p>", "*", e => {
    e.onEndTag(end => end.before("lost"))
    e.onEndTag(end => end.name === "b" ? end.before("[").after("]") : end.name = "div")
  }),
  "void elements": () => visit("<br><esi:include><p/><svg><g/></svg>", "*",
    e => e.onEndTag(() => {})),
  namespaces: () => visit("<svg><a/><desc><i></i></desc><p></p></svg><math><mi>", "a, i, p, math",
    e => e.namespaceURI),
  names: () => Promise.all(["", "1", "a b", "a>", "a/", "a=", "A<é"].map(name =>
    visit("<p></p>", "p", async e => [await outcome(() => (e.tagName = name) && e.tagName),
      await outcome(() => e.setAttribute(name, "").hasAttribute(name))]))),
  "texts of comments": () => Promise.all(["-->", "--!>", ">", "->", "<b>--"].map(text =>
    outcome(() => rewrite("<p><!--a-->", "p", { comments(c) { c.text = text } })))),
  comments: () => list("<!--a--!><!--><!---><?b?><!c></ d><![CDATA[e]]><!--f-"),
  doctypes: () =>
    list(`<!DOCTYPE><!doctype HTML><!DOCTYPE a PUBLIC "b" 'c'><!DOCTYPE a SYSTEM "">`),
  "raw text": () => list("<title><a></title><script><!--<script></script>--></script>1 < 2<b>"),
  "foreign text": () => list("<svg><style><a/></style><![CDATA[<b>]]></svg>"),
  "ambiguous text": async () => (await outcome(() => list("<select><xmp>"))).message.slice(0, 70),
  async "order of handlers"() {
    const seen = [], note = name => () => seen.push(name)
    await new HTMLRewriter().onDocument({ comments: note(1), end: note(2) })
      .on("p, *", { element: note(3), comments: note(4) }).on("p", { element: note(5) })
      .onDocument({ end: note(6) }).transform(new Response("<p><!---->")).text()
    return seen
  },
  "streams as content": () => edit("<p></p>", "p", e => e.append(new Response("<a>"))
    .prepend(new Blob(["<b>"]).stream(), { html: true }).after(new Response(null))),
  "an invalid stream": () => edit("<p>", "p", e => e.before(new Response(new Uint8Array([255])))),
  async "a token after its handler"() {
    const [element] = await visit("<p>", "p", e => e)
    return element.tagName
  },
  async charsets() {
    const seen = [], page = new Uint8Array([...bytes("<p title="), 0xe9, ...bytes(">"), 0x80])
    return [await new HTMLRewriter().on("[title=é]", {
      async element(e) {
        seen.push(await outcome(() => e.setAttribute("a", "ü☃").prepend("ü☃").tagName = "a☃"))
      },
      text: t => seen.push(t.text),
    }).transform(inCharset("ISO-8859-1", page)).bytes(), seen]
  },
  "refused charsets": () => Promise.all(["none", "utf-16"].map(async charset => {
    const response = inCharset(charset, "a")
    return [await outcome(() => new HTMLRewriter().transform(response)), response.bodyUsed]
  })),
  "bad arguments": () => Promise.all([r => r.on("a"), r => r.on("a", { text: 1 }),
    r => r.transform("<a>"), r => r.transform(Response.error()),
  ].map(use => outcome(() => use(new HTMLRewriter())))),
  responses() {
    const empty = new Response(null), source = new Response("a", { status: 404 })
    const rewriter = new HTMLRewriter()
    return [rewriter.transform(empty) === empty, rewriter.transform(source).status, source.bodyUsed]
  },
}

const tree = `<div id=1 class="a b:c"><p id=2 lang=en-US><b id=3 type=Text></b></p><br id=4>
  <p id=5 title="One two"><i id=6><b id=7 title=""></b></i></p></div><b id=8></b>`

const selectors = String.raw`* | P | div b | p > b | div > * > b | i,br | #\33 | .a.b\:c | .A |
  [title] | [title=""] | [title="one two" i] | [type=text] | [type=text s] | [title~=two] |
  [title^=One] | [title$='o'] | [title*=""] | [lang|=en] | :first-child | p:first-of-type |
  :nth-child(2) | :nth-child(odd) | :nth-child(-n + 2) | p:nth-of-type(2n) | :not(p, b) |
  b:not([title]) | :not(:not(i)) | [title | *|b |  | a, | a > | > a | a + b | a ~ b | a:hover |
  a::before | :last-child | :not() | :not(a b) | svg|a | .1 | #1 | [=a] | [a=1] | [a!=b] | [a= |
  :nth-child(x) | a{`.split(/ \|\s/).map(selector => selector.trim())

export default {
  fetch(request) {
    switch (new URL(request.url).pathname) {
      case "/selectors":
        return run(Object.fromEntries(selectors.map(selector => [`(${selector})`,
          async () => (await visit(tree, selector, e => e.getAttribute("id"))).join("")])))
      case "/page":
        return new HTMLRewriter().onDocument({ end: end => end.append(", and more") })
          .transform(new Response("<p>A page", { headers: { "content-length": "9" } }))
    }
    return run(cases)
  },
}
