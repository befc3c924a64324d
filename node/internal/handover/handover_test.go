package handover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
)

// world is a node 1 that owns all groups, whose shards are quiet as soon as they are paused. It
// notes what is done with shard 0.
type world struct {
	able  []ring.NodeID  // that could lead any group
	takes bool           // the node that a group is handed to begins to lead it
	busy  []ring.ShardID // these never become quiet

	mu     sync.Mutex
	owner  map[ring.GroupID]ring.NodeID
	paused map[ring.ShardID]bool
	log    []string
}

func newWorld(takes bool, able ...ring.NodeID) *world {
	return &world{
		able:   able,
		takes:  takes,
		owner:  map[ring.GroupID]ring.NodeID{},
		paused: map[ring.ShardID]bool{},
	}
}

func (w *world) note(s ring.ShardID, format string, args ...any) {
	if s == 0 {
		w.log = append(w.log, fmt.Sprintf(format, args...))
	}
}

func (w *world) Hint(g ring.GroupID) (replica.Hint, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if to := w.owner[g]; to != 0 {
		return replica.Hint{Node: to}, true
	}
	return replica.Hint{Node: 1, Self: true, Open: true}, true
}

func (w *world) Successors(context.Context, ring.GroupID) ([]ring.NodeID, error) {
	return w.able, nil
}

func (w *world) HandOver(_ context.Context, g ring.GroupID, to ring.NodeID) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s, ok := g.Shard(); ok {
		w.note(s, "hand over to %d", to)
	}
	if w.takes {
		w.owner[g] = to
	}
	return nil
}

func (w *world) DeclineLeadership() {}

func (w *world) MayFindSuccessor(context.Context) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.busy, func(s ring.ShardID) bool { return w.owner[s.Group()] == 0 })
}

func (w *world) Drained(s ring.ShardID) (host.Drained, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isQuiet := w.paused[s] && !slices.Contains(w.busy, s)
	return host.Drained{Paused: w.paused[s], Quiet: isQuiet}, nil
}

func (w *world) DrainShard(s ring.ShardID, _ int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.paused[s] = true
	w.note(s, "pause")
}

func (w *world) Resume(s ring.ShardID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.paused[s] = false
	w.note(s, "resume")
}

func (w *world) CutShard(s ring.ShardID) { w.note(s, "cut") }

func (w *world) StateVersions(ring.ShardID) map[string]int { return nil }

// ask is a request to a node that does not say what it can do.
func (w *world) ask(context.Context, ring.NodeID, string, []byte) ([]byte, error) {
	return nil, errors.New("the question is not known here")
}

func (w *world) redirect(s ring.ShardID, to ring.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.note(s, "callers go to %d", to)
}

func (w *world) handover(t *testing.T) *Handover {
	r, err := ring.First(ring.ClusterID{1},
		[]ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}, 8, 3)
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{
		Node:         1,
		Ring:         func() *ring.Ring { return r },
		Groups:       w,
		Host:         w,
		Redirect:     w.redirect,
		Build:        build.New("v1", nil),
		Ask:          w.ask,
		DrainTimeout: time.Second,
		Logger:       slog.New(slog.DiscardHandler),
	})
}

func TestMove(t *testing.T) {
	for _, c := range []struct {
		name  string
		world *world
		err   string
		log   []string
	}{
		{"taken", newWorld(true, 2, 3), "",
			[]string{"pause", "callers go to 3", "hand over to 3", "callers go to 0"}},
		{"not taken", newWorld(false, 2, 3), "node 0000000000000003 did not take over shard-0",
			[]string{"pause", "callers go to 3", "hand over to 3", "resume", "callers go to 0"}},
		{"not able", newWorld(true, 2), "needs a replica that is up to date", nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := c.world.handover(t).Move(t.Context(), 0, 3)
			if (err == nil) != (c.err == "") ||
				err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: %v, want %q", c.name, err, c.err)
			}
			if !slices.Equal(c.world.log, c.log) {
				t.Errorf("%s: %q, want %q", c.name, c.world.log, c.log)
			}
		})
	}
}

func TestStopHandsAllGroupsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(true, 2, 3)
		if err := w.handover(t).Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		if len(w.owner) != 9 {
			t.Errorf("%d groups were handed over, want 8 shards and the system shard", len(w.owner))
		}
	})
}

// A stop cancels the moves of a rebalancing, but they may end only after its first attempt.
func TestStopRetriesAShardWithoutWaitingForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(true, 2, 3)
		w.busy = []ring.ShardID{1}
		h := w.handover(t)
		h.begin(0)
		time.AfterFunc(time.Millisecond, func() { h.end(0) })
		time.AfterFunc(h.cfg.DrainTimeout/4, func() {
			if h.owns(ring.ShardID(0).Group()) {
				t.Error("the shard waits for a busy one, and loses the time to drain")
			}
		})
		if err := h.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}
