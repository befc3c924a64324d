package js_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const rewriting = `import { DurableObject } from "cloudflare:workers"
const encode = (text) => new TextEncoder().encode(text)
export class Test extends DurableObject {
  // The page is head and then unit, repeated. The result is the growth of its length.
  async pass([head, unit, megabytes, handler]) {
    const piece = encode(unit.repeat(Math.ceil(65536 / unit.length)))
    let sent = head.length, got = 0
    const source = new ReadableStream({
      start(c) { c.enqueue(encode(head)) },
      pull(c) {
        if (sent >= megabytes << 20) return c.close()
        sent += piece.length
        c.enqueue(piece)
      },
    })
    const { body } = new HTMLRewriter().on("main a[href], script", { [handler](token) {
      token.before("")
      token.onEndTag?.(() => {})
    } }).transform(new Response(source))
    const reader = body.getReader()
    for (let next; !(next = await reader.read()).done;) got += next.value.length
    return got - sent
  }
  async hoard() {
    const text = "x".repeat(1 << 20)
    await new HTMLRewriter().on("a", { element(e) { e.append(text) } })
      .transform(new Response("<a>".repeat(100))).text()
  }
  async abandon(n) {
    for (let i = 0; i < n; i++) {
      await new HTMLRewriter().on("a", { element() {} })
        .transform(new Response("<a>" + "x".repeat(300_000))).body.getReader().read()
    }
    return n
  }
  async match() {
    const rewriter = new HTMLRewriter().on(":not([a])".repeat(100_000), { element() {} })
    await rewriter.transform(new Response("<i" + " b".repeat(60_000) + ">")).text()
  }
}`

// The limit of the isolate covers what Go keeps too.
func TestRewriterKeepsToTheMemoryLimit(t *testing.T) {
	slowtest.Only(t)
	w := jstest.NewWith(t, js.Config{Memory: 8 << 20}, jstest.NewProgram(rewriting))
	page := `<div class="row"><a href="/">link</a><img src=a><!-- note --><p>` +
		strings.Repeat("words ", 700) + "</div>"
	const refused = "Memory limit exceeded"
	for name, c := range map[string]struct {
		method string
		arg    any
		want   string
	}{
		"page":           {"pass", []any{"<main>", page, 100, "element"}, "0"},
		"script":         {"pass", []any{"<script>", "let a = 1 < 2 // ......", 20, "text"}, "0"},
		"tag":            {"pass", []any{"<a href='", "x", 100, "element"}, refused},
		"wanted comment": {"pass", []any{"<main><a href><!--", "x", 100, "comments"}, refused},
		"unclosed tags":  {"pass", []any{"", "<b>", 100, "element"}, refused},
		"kept content":   {"hoard", nil, refused},
		"unread bodies":  {"abandon", 100, "100"},
	} {
		got := w.Call("Test/a", c.method, c.arg)
		if got != c.want && (c.want != refused || !strings.Contains(got, refused)) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestCPULimitEndsMatching(t *testing.T) {
	slowtest.Only(t)
	p := jstest.NewProgram(rewriting)
	p.CPU = 300 * time.Millisecond
	got := jstest.NewWith(t, js.Config{}, p).Call("Test/a", "match", nil)
	if !strings.Contains(got, "CPU time limit") {
		t.Errorf("got %s", got)
	}
}
