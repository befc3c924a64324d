package purge

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
)

var nodeNames = []string{"a", "b", "c"}

// process is a node or a gateway, whose cache has the time of each put.
type process struct {
	*Relay
	name    string
	all     map[string]*process
	isCut   atomic.Bool
	entries sync.Map // by [2]string{worker, key}
}

func (p *process) ID() string      { return p.name }
func (p *process) HasCaches() bool { return true }

func (p *process) Peers() []string {
	return slices.DeleteFunc(slices.Clone(nodeNames), func(n string) bool { return n == p.name })
}

func (p *process) Request(ctx context.Context, to, _ string, body []byte) ([]byte, error) {
	if to == "" {
		to = "b"
	}
	if p.isCut.Load() || p.all[to].isCut.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	select {
	case <-time.After(time.Millisecond):
	case <-ctx.Done():
	}
	return p.all[to].Answer(p.all[to], body)
}

func (p *process) DeleteCached(worker, key string, until time.Time) {
	for k, at := range p.entries.Range {
		k := k.([2]string)
		if k[0] == worker && (key == "" || k[1] == key) && !at.(time.Time).After(until) {
			p.entries.Delete(k)
		}
	}
}

func (p *process) put(worker, key string) { p.entries.Store([2]string{worker, key}, time.Now()) }

func (p *process) expect(t *testing.T, worker, key string, want bool) {
	t.Helper()
	if _, got := p.entries.Load([2]string{worker, key}); got != want {
		t.Errorf("%s has %s of %s: %v", p.name, key, worker, got)
	}
}

// inCluster runs a test in virtual time, with three nodes and two gateways.
func inCluster(t *testing.T, test func(*testing.T, map[string]*process)) {
	synctest.Test(t, func(t *testing.T) {
		all := map[string]*process{}
		for _, name := range append([]string{"g", "h"}, nodeNames...) {
			p := &process{name: name, all: all}
			p.Relay = NewRelay(p)
			p.put("shop", "page")
			p.put("shop", "other")
			p.put("blog", "page")
			all[name] = p
		}
		for name, p := range all {
			if slices.Contains(nodeNames, name) {
				go p.RunNode(t.Context(), p)
			} else {
				go p.RunGateway(t.Context(), p)
			}
		}
		time.Sleep(3 * time.Second)
		test(t, all)
	})
}

func TestADeletionArrivesWithinASecondBesideASilentNode(t *testing.T) {
	for _, route := range []string{"ab", "ac", "ba", "ga", "gb", "gc"} {
		inCluster(t, func(t *testing.T, all map[string]*process) {
			from, silent := all[route[:1]], all[route[1:]]
			silent.isCut.Store(true)
			from.Spread("shop", "page")
			from.put("shop", "page")

			time.Sleep(time.Second)
			for _, p := range all {
				p.expect(t, "shop", "page", p == from || p == silent)
				p.expect(t, "shop", "other", true)
				p.expect(t, "blog", "page", true)
			}
		})
	}
}

func TestAnUnreachableProcessCatchesUpWithoutTheOrigin(t *testing.T) {
	for _, name := range []string{"c", "g"} {
		inCluster(t, func(t *testing.T, all map[string]*process) {
			p := all[name]
			p.isCut.Store(true)
			all["a"].Spread("shop", "page")
			all["a"].Spread("shop", "other")
			p.Spread("blog", "page")
			time.Sleep(time.Minute)
			p.put("shop", "other")

			all["a"].isCut.Store(true)
			p.isCut.Store(false)
			time.Sleep(2 * time.Minute)
			p.expect(t, "shop", "page", false)
			p.expect(t, "shop", "other", true)
			all["b"].expect(t, "blog", "page", false)
		})
	}
}

func TestTooManyMissedDeletionsEmptyOnlyTheirWorkersCache(t *testing.T) {
	inCluster(t, func(t *testing.T, all map[string]*process) {
		all["c"].isCut.Store(true)
		all["a"].Spread("shop", "page")
		for i := range maxEntries {
			all["a"].Spread("shop", fmt.Sprint(i))
		}

		all["c"].isCut.Store(false)
		time.Sleep(10 * time.Second)
		all["c"].expect(t, "shop", "page", false)
		all["c"].expect(t, "blog", "page", true)
	})
}

func TestAPurgeNamesTheNodesThatGetItLater(t *testing.T) {
	inCluster(t, func(t *testing.T, all map[string]*process) {
		all["c"].isCut.Store(true)
		if got := all["a"].Purge(t.Context(), all["a"], "shop"); !slices.Equal(got, []string{"c"}) {
			t.Errorf("unconfirmed: %v", got)
		}
		all["b"].expect(t, "shop", "page", false)

		all["c"].isCut.Store(false)
		time.Sleep(10 * time.Second)
		for _, p := range all {
			p.expect(t, "shop", "other", false)
			p.expect(t, "blog", "page", true)
		}
	})
}

func FuzzAnswer(f *testing.F) {
	seed, _ := actor.Marshal(&message{Deletions: []deletion{{Worker: "a", Age: -1}},
		Cursor: &cursor{"id", 1 << 63}, Gateway: true})
	f.Add(seed)
	f.Fuzz(func(_ *testing.T, body []byte) {
		p := new(process)
		p.Relay = NewRelay(p)
		p.id = "id"
		_, _ = p.Answer(p, body) // it must not panic
	})
}
