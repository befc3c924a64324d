package gossip

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func cluster(c byte) func(*Config) {
	return func(cfg *Config) { cfg.Meta.Cluster = ring.ClusterID{c} }
}

func clusters(v View) (out []byte) {
	for _, m := range v.Members {
		if c := m.Meta.Cluster[0]; c != 0 && !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out
}

// TestSeedsOfTwoClusters: a node without a cluster sees nodes of one cluster at most, and reports
// the conflict. It does not pass foreign nodes on to others that have it as their only seed.
func TestSeedsOfTwoClusters(t *testing.T) {
	a, x := start(t, 1, cluster(1)), start(t, 2, cluster(2))
	both := start(t, 3, nil, a.Addr(), x.Addr())
	see(t, both, "the refusal of the second cluster", func(View) bool {
		return both.Foreign() != nil
	})
	text := both.Foreign().Error()
	for _, c := range []ring.ClusterID{{1}, {2}} {
		if !strings.Contains(text, c.String()) {
			t.Errorf("%q does not name cluster %s", text, c)
		}
	}
	mine := clusters(both.View())
	if len(mine) != 1 {
		t.Fatalf("a node without a cluster sees %v", mine)
	}
	fresh := start(t, 4, nil, both.Addr())
	see(t, fresh, "the cluster of its seed", func(v View) bool {
		return slices.Equal(clusters(v), mine)
	})
	member := start(t, 5, cluster(mine[0]), both.Addr())
	see(t, member, "its cluster, by way of a node without one", func(v View) bool {
		return len(v.Members) == 4
	})
	if got := clusters(member.View()); !slices.Equal(got, mine) {
		t.Errorf("a member of cluster %v sees %v", mine, got)
	}
}

// TestForeignNodeLeavesTheView: two nodes meet before they have a cluster, and then join different
// ones.
func TestForeignNodeLeavesTheView(t *testing.T) {
	a := start(t, 1, nil)
	b := start(t, 2, nil, a.Addr())
	see(t, a, "b", has(1, 2))
	see(t, b, "a", has(1, 2))
	a.SetCluster(ring.ClusterID{1})
	b.SetCluster(ring.ClusterID{2})
	see(t, a, "nobody else", has(1))
	see(t, b, "nobody else", has(2))
}

// silent accepts connections and never answers.
func silent(t *testing.T) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln.Addr().String()
}

func (g *Gossip) tries(addr string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.join.trying[addr]
}

// TestSilentSeedsDelayNothing: a silent seed delays neither a live one after it nor Close.
func TestSilentSeedsDelayNothing(t *testing.T) {
	a := start(t, 1, nil)
	first, second := silent(t), silent(t)
	slow := func(c *Config) { c.Fast = false } // an attempt takes ten seconds
	b := start(t, 2, slow, first, second, a.Addr())
	see(t, b, "the living seed", has(1, 2))
	if !b.tries(first) || !b.tries(second) {
		t.Error("the living seed was found only after the silent ones were given up")
	}
	if err := b.JoinError(); err != nil {
		t.Errorf("in touch with another member, and yet: %v", err)
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	if !b.tries(first) {
		t.Error("Close waited for a silent seed")
	}
}

func TestSeedsTried(t *testing.T) {
	quiet := silent(t)
	b := start(t, 2, func(c *Config) { c.Fast = false }, "127.0.0.1:1", quiet)
	see(t, b, "the refusal of the first seed", func(View) bool { return b.JoinError() != nil })
	select {
	case <-b.SeedsTried():
		t.Error("the second seed is still being tried")
	default:
	}
	c := start(t, 3, nil, "127.0.0.1:1", "127.0.0.1:2")
	<-c.SeedsTried()
}

// TestSeedByName: a seed in view is not joined again, even if it is known by another name.
func TestSeedByName(t *testing.T) {
	a := start(t, 1, nil)
	_, port, err := net.SplitHostPort(a.Addr())
	if err != nil {
		t.Fatal(err)
	}
	name := net.JoinHostPort("localhost", port)
	b := start(t, 2, nil, name)
	see(t, b, "the seed", has(1, 2))
	var log lockedBuffer
	c := start(t, 3, func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}, name)
	see(t, c, "the seed", has(1, 2, 3))
	c.try(t.Context(), name) // the first attempt may still be running
	syncs := func() int {
		return strings.Count(log.String(), "Initiating push/pull sync with:  "+a.Addr())
	}
	before := syncs()
	c.try(t.Context(), name)
	if n := syncs(); before == 0 || n != before {
		t.Errorf("%d state syncs with a seed, then %d more while it was in view", before, n-before)
	}
}

// TestNewsIsNotOverwritten: after several changes at once, the others have the last one.
func TestNewsIsNotOverwritten(t *testing.T) {
	a := start(t, 1, nil)
	for i := range 200 {
		var wg sync.WaitGroup
		wg.Go(func() { a.SetEpoch(ring.Epoch(i + 1)) })
		wg.Go(func() { a.SetCluster(ring.ClusterID{byte(i), 1}) })
		wg.Wait()
	}
	a.mu.Lock()
	want, err := a.meta.encode()
	a.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	see(t, a, "the last change on its way", func(View) bool { return len(a.told) == 0 })
	if err := a.Close(); err != nil { // it waits for the goroutine that passes changes on
		t.Fatal(err)
	}
	if got := a.list.LocalNode().Meta; !bytes.Equal(got, want) {
		t.Errorf("memberlist has %x, want %x", got, want)
	}
}

// TestMoveShowsAtOnce: memberlist keeps the address of a killed process for seconds.
func TestMoveShowsAtOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	var log lockedBuffer
	slow := func(c *Config) { c.Fast, c.Logger = false, slog.New(slog.NewTextHandler(&log, nil)) }
	a := start(t, 1, slow)
	b := start(t, 2, slow, a.Addr())
	see(t, a, "b", has(1, 2))
	old := b.Addr()
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	b = start(t, 2, func(c *Config) { slow(c); c.Meta.Boot, c.Meta.Listen = 22, "new:1" }, a.Addr())
	see(t, a, "b's new address beside the old one", func(v View) bool {
		return len(v.Moved) == 1 && v.Moved[0].Meta.Listen == "new:1" && len(v.Members) == 2 &&
			v.Members[1].Gossip == old
	})
	see(t, a, "b's new address alone", func(v View) bool {
		return len(v.Moved) == 0 && len(v.Members) == 2 && v.Members[1].Gossip == b.Addr()
	})
	if s := log.String(); strings.Contains(s, "two addresses") {
		t.Errorf("an ordinary move warns: %s", s)
	}
}

// TestAloneMemberNamesTheCure: if all nodes have new addresses, none finds another by itself. Each
// says what helps, and does not fill its log.
func TestAloneMemberNamesTheCure(t *testing.T) {
	t.Parallel()
	var log lockedBuffer
	a := start(t, 1, func(c *Config) {
		c.Meta.Cluster = ring.ClusterID{1}
		c.Known = func() []string { return []string{"127.0.0.1:1"} }
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	see(t, a, "the warning", func(View) bool {
		return strings.Contains(log.String(), "start this node with --join")
	})
	var s silence
	warnings := 0
	for now := time.Now(); now.Before(time.Now().Add(time.Hour)); now = now.Add(joinAlone) {
		if s.due(now) {
			warnings++
		}
	}
	if warnings == 0 || warnings >= 40 {
		t.Errorf("%d warnings in an hour", warnings)
	}
}

// TestEverySeedGetsItsTurn has more seeds than are tried at once, and all refuse quickly.
func TestEverySeedGetsItsTurn(t *testing.T) {
	g, tried := new(Gossip), map[string]bool{}
	for i := range joinAtOnce + 8 {
		g.cfg.Seeds = append(g.cfg.Seeds, fmt.Sprint("seed ", i))
	}
	for range 100 {
		g.join.trying = map[string]bool{}
		for _, a := range g.targets() {
			tried[a] = true
		}
	}
	if len(tried) != len(g.cfg.Seeds) {
		t.Errorf("%d of %d seeds were tried", len(tried), len(g.cfg.Seeds))
	}
}

// A server that has left may found a cluster of its own, which would report each attempt.
func TestAddressOfAFormerMemberIsNotTried(t *testing.T) {
	const member, stranger = "10.0.0.2:7421", "10.0.0.3:7421"
	known := []string{member}
	g := &Gossip{cfg: Config{Known: func() []string { return known }},
		join: joiner{ever: map[string]bool{}}}
	wantTargets := func(want ...string) {
		t.Helper()
		g.remember(member)
		g.remember(stranger)
		g.join.trying = map[string]bool{}
		if got := slices.Sorted(slices.Values(g.targets())); !slices.Equal(got, want) {
			t.Errorf("it tries %v, want %v", got, want)
		}
	}
	wantTargets(member, stranger)
	known = nil
	wantTargets(stranger)
}
