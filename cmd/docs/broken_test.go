//go:build slow

package docs

import (
	"bytes"
	"flag"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var seed = flag.Uint64("nginx.seed", 1, "seed of the broken connections")

// breaker relays connections, and breaks them at random. The seed decides which pieces of data are
// hit; what those pieces hold depends on timing.
type breaker struct {
	mu     sync.Mutex
	random *rand.Rand
	on     bool
	broken map[string]int // by place and direction
}

func (b *breaker) turn(on bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.on = on
}

// decide says whether the connection breaks at a piece of n bytes, how many of them still arrive,
// and whether it ends with a reset.
func (b *breaker) decide(where string, n int) (breaks bool, arrive int, reset bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.on || b.random.IntN(25) != 0 {
		return false, n, false
	}
	b.broken[where]++
	return true, []int{0, 0, n / 2, n}[b.random.IntN(4)], b.random.IntN(2) == 0
}

// before returns the address of a relay to addr.
func (b *breaker) before(t *testing.T, name, addr string) string {
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			from, err := ln.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", addr)
			if err != nil {
				from.Close()
				continue
			}
			go b.relay("to "+name, from.(*net.TCPConn), to.(*net.TCPConn))
			go b.relay("from "+name, to.(*net.TCPConn), from.(*net.TCPConn))
		}
	}()
	return ln.Addr().String()
}

func (b *breaker) relay(where string, from, to *net.TCPConn) {
	defer from.Close()
	defer to.Close()
	for piece := make([]byte, 32<<10); ; {
		n, err := from.Read(piece)
		if err != nil {
			return
		}
		breaks, arrive, reset := b.decide(where, n)
		if reset {
			_, _ = from.SetLinger(0), to.SetLinger(0) // they may be closed already
		}
		if _, err := to.Write(piece[:arrive]); err != nil || breaks {
			return
		}
	}
}

// Each call takes effect once, or says that it may have run. Chromium repeats requests unasked, and
// does so differently in the two versions of HTTP.
func TestCallsCountOnceWhileConnectionsBreakInBrowser(t *testing.T) {
	slowtest.Step(t, "nginx")
	t.Run("HTTP2", func(t *testing.T) { sellWhileConnectionsBreak(t, startBrowser(t)) })
	t.Run("HTTP1", func(t *testing.T) {
		sellWhileConnectionsBreak(t, startBrowser(t, chromedp.Flag("disable-http2", true)))
	})
}

func sellWhileConnectionsBreak(t *testing.T, b browser) {
	const calls = 1000
	keys := []string{"a", "b", "c", "d/e"}
	var mu sync.Mutex
	arrived, repeated := map[string]int{}, 0
	see := func(r *http.Request) {
		var body bytes.Buffer
		_, err := body.ReadFrom(r.Body)
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body.Bytes()), r.Body))
		mu.Lock()
		defer mu.Unlock()
		if err == nil && body.Len() > 0 {
			if arrived[body.String()]++; arrived[body.String()] == 2 {
				repeated++
			}
		}
	}
	n, console := startNode(t)
	first, second := startGateway(t, n, see), startGateway(t, n, see)
	lines := &breaker{random: rand.New(rand.NewPCG(*seed, 0)), broken: map[string]int{}}
	p := startNginx(t, lines.before(t, "the port", first.addr),
		lines.before(t, "the port", second.addr), console)
	b.openShop(lines.before(t, "nginx", p.addr))

	lines.turn(true)
	var said []string
	b.run(`const said = []
		let next = 0
		await Promise.all([1, 2, 3, 4].map(async () => {
			for (let sale; (sale = next++) < arg.calls;) {
				const till = ringfence.object("Till", arg.keys[sale % arg.keys.length])
				said[sale] = await till[sale % 25 ? "Sell" : "Steal"](sale).then(
					n => "returned " + n, e => e.outcome ?? String(e))
			}
		}))
		return said`, map[string]any{"calls": calls, "keys": keys}, &said)
	lines.turn(false)
	first.stop()
	second.stop()

	type end struct {
		said string
		ran  int
	}
	ends := map[end]int{}
	for sale, s := range said {
		till := n.Client().Object("Till", keys[sale%len(keys)])
		ends[end{s, must(actor.Call[int](t.Context(), till, "Sold", sale))}]++
	}
	right := 0
	for _, e := range []end{{"returned 1", 1}, {"may-have-run", 1}, {"may-have-run", 0},
		{"did-not-run", 0}} {
		t.Logf("%4d calls: %s, and ran %d times", ends[e], e.said, e.ran)
		right += ends[e]
		if ends[e] == 0 {
			t.Error("the test has not tried this case")
		}
		delete(ends, e)
	}
	if right != calls {
		t.Errorf("%d calls ended otherwise (-nginx.seed=%d): %+v", calls-right, *seed, ends)
	}
	mu.Lock()
	defer mu.Unlock()
	t.Logf("%d calls reached a port more than once; broken: %v", repeated, lines.broken)
	if repeated == 0 || len(lines.broken) != 4 {
		t.Error("the test has not tried a repeated call, or has not broken every line")
	}
}
