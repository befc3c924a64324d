package rewrite

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var seed = flag.Uint64("rewrite.seed", 1, "the seed of the random pages")

// handler stands for JavaScript. It is called with the rewriter at its token.
type handler struct {
	kind     kind
	selector string
	call     func(r *rewriter)
}

func start(t testing.TB, label string, handlers []handler) *rewriter {
	rules := make([]rule, len(handlers))
	for i, h := range handlers {
		rules[i].kind = h.kind
		if h.selector != "" {
			var err error
			if rules[i].selector, err = parseSelector(h.selector); err != nil {
				t.Fatal(err)
			}
		}
	}
	c, err := findCharset(label)
	if err != nil {
		t.Fatal(err)
	}
	return newRewriter(c, rules, func() error { return nil })
}

// drive gives r the chunks of read up to the first empty one.
func drive(r *rewriter, handlers []handler, read func() []byte, write func([]byte)) error {
	for {
		next, n, err := r.advance()
		write(r.output.take())
		switch {
		case err != nil || next == finish:
			return err
		case next == callRule:
			handlers[n].call(r)
		case next == giveInput:
			chunk := read()
			r.scanner.write(chunk, len(chunk) == 0)
		}
	}
}

// run rewrites a page in chunks whose sizes come from cut.
func run(t testing.TB, label, page string, cut func() int, handlers ...handler) (string, error) {
	var out bytes.Buffer
	err := drive(start(t, label, handlers), handlers, func() []byte {
		chunk := page[:min(cut(), len(page))]
		page = page[len(chunk):]
		return []byte(chunk)
	}, func(b []byte) { out.Write(b) })
	return out.String(), err
}

func whole() int { return 1 << 30 }

func ignore(*rewriter) {}

func insert(r *rewriter, method, s string) { r.token.edit(method, r.charset.makeContent(s, false)) }

// editors change all that they can, in ways that do not depend on how a text is cut.
var editors = []handler{
	{startTag, "*", func(r *rewriter) {
		_ = r.setAttribute("n", fmt.Sprint(len(r.token.tag.listAttributes()), r.token.namespace))
	}},
	{startTag, "p > a, b:nth-of-type(2)", func(r *rewriter) { insert(r, "setInnerContent", "é") }},
	{startTag, "[x]", func(r *rewriter) { insert(r, "after", "<after>") }},
	{comment, "p", func(r *rewriter) { insert(r, "replace", "("+r.readText()+")") }},
	{doctype, "", ignore},
	{text, "", func(r *rewriter) {
		s := r.readText()
		if len(r.token.raw) == 0 {
			s = "|"
		}
		r.token.edit("replace", r.charset.makeContent(strings.ToUpper(s), true))
	}},
}

func checkSplits(t *testing.T, label, page string, random *rand.Rand) {
	watchers := []handler{{startTag, "p a", ignore}, {text, "a", ignore}, {comment, "b", ignore}}
	want, wantErr := run(t, label, page, whole, editors...)
	for _, most := range []int{1, 4, 30} {
		cut := func() int { return 1 + random.IntN(most) }
		got, err := run(t, label, page, cut, editors...)
		if got != want || (err == nil) != (wantErr == nil) {
			t.Fatalf("%q in %s, in chunks of up to %d:\n got %q, %v\nwant %q, %v", page, label, most,
				got, err, want, wantErr)
		}
		if got, err := run(t, label, page, cut, watchers...); got != page && err == nil {
			t.Fatalf("%q in %s has become %q", page, label, got)
		}
	}
}

var fragments = strings.Split(`<p>|</p>|<a|<A x|</a>|<b>|</b>|<br/>|<|</|>|/|=|"|'| |x|&amp;|é|😀|`+
	`<!--|-->|--!>|-|!|<!|<?|<!DOCTYPE|<script>|<script|</script>|</SCRIPT|<style>|</style>|`+
	`<title>|</title>|<svg>|</svg>|<![CDATA[|]]>|]|`+"\r\n|\x00|\xe2\x82|\x83\x5c", "|")

func makePage(random *rand.Rand) (page string) {
	for range random.IntN(30) {
		page += fragments[random.IntN(len(fragments))]
	}
	return page
}

func TestAnySplitGivesTheSameOutput(t *testing.T) {
	t.Logf("repeat with -rewrite.seed=%d", *seed)
	random := rand.New(rand.NewPCG(*seed, 0))
	for i := range slowtest.Pick(1500, 30000) {
		checkSplits(t, []string{"utf-8", "shift_jis", "latin1"}[i%3], makePage(random), random)
	}
}

func FuzzSplits(f *testing.F) {
	f.Add(strings.Join(fragments, ""))
	f.Fuzz(func(t *testing.T, page string) {
		checkSplits(t, "utf-8", page, rand.New(rand.NewPCG(*seed, 0)))
	})
}

func FuzzSelectors(f *testing.F) {
	f.Add(`a#b.c > [d|="e\41" i]:not(f, :nth-child(-2n + 1)) *`)
	f.Fuzz(func(t *testing.T, selector string) {
		if _, err := parseSelector(selector); err == nil {
			_, _ = run(t, "utf-8", "<a b=c><d></a>", whole, handler{startTag, selector, ignore})
		}
	})
}

// A second parser must find exactly the attributes that the handler has left.
func TestAttributesCannotBreakOut(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 0))
	pick := func() (s string) {
		for range random.IntN(12) {
			s += string(`ab ="'/<`[random.IntN(8)])
		}
		return s
	}
	for range slowtest.Pick(5000, 100000) {
		var want []html.Attribute
		page := "<p " + pick() + ">"
		out, _ := run(t, "utf-8", page, whole, handler{startTag, "p", func(r *rewriter) {
			r.removeAttribute("a")
			_, _ = r.setAttribute("new", pick()+">"), r.setAttribute(pick(), pick())
			for _, a := range r.token.tag.attributes {
				if &r.findAttribute(string(a.name)).name[0] == &a.name[0] {
					want = append(want, html.Attribute{Key: string(a.name), Val: string(a.value)})
				}
			}
		}})
		z := html.NewTokenizer(strings.NewReader(out))
		z.Next()
		if fmt.Sprintf("%q", z.Token().Attr) != fmt.Sprintf("%q", want) {
			t.Fatalf("%s has become %s, want %q", page, out, want)
		}
	}
}

func TestTextMakesNoTagWithAnAngleBeforeIt(t *testing.T) {
	got, _ := run(t, "utf-8", "<<br>", whole,
		handler{startTag, "br", func(r *rewriter) { insert(r, "replace", "img src") }})
	if want := "<&#105;mg src"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLongTokensPassInFlatMemoryOrAreRefused(t *testing.T) {
	slowtest.Only(t)
	handlers := []handler{{startTag, "main a", ignore}, {text, "main", ignore},
		{comment, "i", ignore}}
	long := slowtest.Pick(5, 100)
	for _, c := range []struct {
		head, unit string
		megabytes  int
		heap       int // the most that may be in use, in MB
		want       error
	}{
		{"<main>", "plain text, ", long, 2, nil},
		{"<main><script>", "if (a < b) return", long, 2, nil},
		{"<main><svg><![CDATA[", "some data", long, 2, nil},
		{"<!--", "<p>a comment", long, 2, nil},
		{"<main>", "<a>", 1, 16, nil},
		{"", "<a>", 100, 0, errDeep},
		{"<i><!--", "comment", 100, 0, errLongMarkup},
		{"<a title='", slowtest.Pick("x", "<p>"), 100, 0, errLongMarkup},
	} {
		piece := []byte(strings.Repeat(c.unit, 1<<16/len(c.unit)))
		r := start(t, "utf-8", handlers)
		before := measureHeap()
		in := 0
		out := 0
		err := drive(r, handlers, func() []byte {
			if in >= c.megabytes<<20 {
				used := measureHeap() - before
				if used > c.heap<<20 || used > r.estimateSize()+1<<20 {
					t.Errorf("%s: %d bytes are in use, and %d counted", c.head, used, r.estimateSize())
				}
				return nil
			}
			chunk := piece
			if in == 0 && c.head != "" {
				chunk = []byte(c.head)
			}
			in += len(chunk)
			return chunk
		}, func(b []byte) { out += len(b) })
		if !errors.Is(err, c.want) || err == nil && out != in {
			t.Errorf("%s%s: %d of %d bytes have passed; got %v, want %v", c.head, c.unit, out, in, err,
				c.want)
		}
	}
}

func measureHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestTooManyAttributesAreRefused(t *testing.T) {
	page := "<a" + strings.Repeat(" b", maxAttributes+1) + ">"
	if _, err := run(t, "utf-8", page, whole, editors...); !errors.Is(err, errManyAttributes) {
		t.Errorf("got %v", err)
	}
}

func BenchmarkFewMatches(b *testing.B) {
	page := strings.Repeat(`<div class="row"><a href="/a/b">a link</a><p>Some words.</p></div>`, 1e4)
	b.SetBytes(int64(len(page)))
	for b.Loop() {
		_, _ = run(b, "utf-8", page, func() int { return 1 << 16 }, handler{startTag, "#no a", ignore})
	}
}
