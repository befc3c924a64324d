package cache

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/cache/rules"
)

const limit = 8 << 20 // of the budget, so the pool has 1 MiB

var fresh = rules.Head{Status: 200, Header: "cache-control\nmax-age=60"}

func newPool() *Pool { return NewPool(budget.New(limit, slog.New(slog.DiscardHandler))) }

func (p *Pool) charged(kind string) int { return p.budget.Usage().Bytes[kind] }

func (c *Cache) begin(url, text string) *put {
	w := c.beginPut(key{url: url}, "", fresh, -1)
	w.write([]byte(text))
	return w
}

func (c *Cache) read(url string) string {
	h := c.match(key{url: url}, "")
	if h == nil {
		return "miss"
	}
	defer h.release()
	text, _ := io.ReadAll(h.body)
	return string(text)
}

func TestLargeEntriesDoNotDisplaceCounters(t *testing.T) {
	p := newPool()
	vault, files := p.NewCache(), p.NewCache()
	vault.begin("counter", "1").commit()
	files.begin("counter", "2").commit()

	large := strings.Repeat("x", 300_000)
	for i := range 20 {
		files.begin(fmt.Sprint(i), large).commit()
		files.begin(fmt.Sprint("stalled", i), large)
		if n := p.charged("cache"); n > limit/8 {
			t.Fatalf("the pool holds %d bytes", n)
		}
	}
	if a, b := vault.read("counter"), files.read("counter"); a != "1" || b != "2" {
		t.Errorf("the counters are %s and %s", a, b)
	}

	for i := range 5000 {
		files.begin(fmt.Sprint(i), "small").commit()
	}
	if got := vault.read("counter"); got != "1" {
		t.Errorf("after another Worker's flood of keys, the counter is %s", got)
	}
}

func TestThePoolYieldsToOtherMemory(t *testing.T) {
	p := newPool()
	c, room := p.NewCache(), p.budget.RoomInFlight()
	c.begin("counter", "1").commit()
	c.begin("large", strings.Repeat("x", 500_000)).commit()
	if got := p.budget.RoomInFlight(); got != room || p.charged("cache") < 500_000 {
		t.Fatalf("with %d bytes cached, the room is %d of %d", p.charged("cache"), got, room)
	}

	p.budget.Add(budget.Isolates, limit)
	p.Trim()
	if large, counter := c.read("large"), c.read("counter"); large != "miss" || counter != "1" {
		t.Errorf("under pressure it has %.9s and %s", large, counter)
	}
}

func TestAResponseWithoutRoomRemovesTheOlderOne(t *testing.T) {
	p := newPool()
	c := p.NewCache()
	c.begin("a", "old").commit()
	c.begin("a", strings.Repeat("x", limit/16+1)).commit()
	if got := c.read("a"); got != "miss" || p.charged("cache") != 0 || p.Counts().Dropped != 1 {
		t.Errorf("got %.9s, with %d bytes and %+v", got, p.charged("cache"), p.Counts())
	}
}

func TestChangesTakeEffectInTheOrderOfTheirStart(t *testing.T) {
	c := newPool().NewCache()
	first := c.begin("a", "first")
	remove := c.beginDelete(key{url: "a"})
	second := c.begin("a", "second")
	if got := c.read("a"); got != "miss" {
		t.Errorf("before any commit: %s", got)
	}

	second.commit()
	first.commit()
	remove()
	if got := c.read("a"); got != "second" {
		t.Errorf("got %s, want second", got)
	}
}

func TestAReaderKeepsItsBodyAndPaysForIt(t *testing.T) {
	p := newPool()
	c, want := p.NewCache(), strings.Repeat("0123456", 30_000)
	w := c.begin("a", "")
	for i := 0; i < len(want); i += 7000 {
		w.write([]byte(want[i : i+7000]))
	}
	w.commit()

	one, other := c.match(key{url: "a"}, ""), c.match(key{url: "a"}, "")
	c.Close()
	other.release()
	got, _ := io.ReadAll(one.body)
	if n := p.charged("bodies"); string(got) != want || n < len(want) || n > 2*len(want) {
		t.Errorf("read %d bytes of %d, and %d are charged", len(got), len(want), n)
	}
	one.release()
	c.begin("a", "late").commit()
	if n := p.charged("bodies") + p.charged("cache"); n != 0 {
		t.Errorf("%d bytes stay charged", n)
	}
}

func TestEntriesExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool()
		c := p.NewCache()
		c.begin("a", "text").commit()
		time.Sleep(59 * time.Second)
		if h := c.match(key{url: "a"}, ""); h == nil || h.Header.Get("age") != "59" {
			t.Errorf("after 59 s: %+v", h)
		}

		time.Sleep(time.Second)
		got := c.read("a")
		p.Trim()
		if got != "miss" || p.charged("cache") != 0 {
			t.Errorf("after 60 s: %s, and %d bytes", got, p.charged("cache"))
		}
	})
}

func TestVisitorsCannotMultiplyVariants(t *testing.T) {
	c := newPool().NewCache()
	for i := range 3 * maxVariants {
		request := rules.Header(fmt.Sprint("cookie\n", i))
		c.beginPut(key{}, request, rules.Head{Status: 200, Header: "vary\nCookie"}, 0).commit()
	}
	if n := len(c.entries[key{}]); n != maxVariants {
		t.Errorf("one key has %d entries", n)
	}
}

func TestADeletionFromElsewhereSparesOtherKeysAndLaterPuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := newPool().NewCache(), newPool().NewCache()
		expect := func(want string) {
			t.Helper()
			if got := here.read("a") + " " + here.read("b"); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		here.begin("a", "old").commit()
		here.begin("b", "old").commit()
		unfinished := here.begin("a", "slow")

		deleted := time.Now()
		there.OnDelete = func(digest string) { here.DeleteUntil(digest, deleted) }
		there.beginDelete(key{url: "a"})()
		there.beginDelete(key{name: "other", url: "b"})()
		unfinished.commit()
		expect("miss old")

		time.Sleep(time.Millisecond)
		here.begin("a", "new").commit()
		here.DeleteUntil("", deleted)
		expect("new miss")
	})
}
