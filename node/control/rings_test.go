package control

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
)

// fakeGroups counts the replicas that are started.
type fakeGroups struct {
	Groups
	started int
}

func (g *fakeGroups) Start(context.Context, replica.GroupSpec) error { g.started++; return nil }

// Followers act on a ring. If one did before the ring is on disk, a crash would bring the node back
// with an older ring, and with replicas that it had given up.
func TestRingIsOnDiskBeforeAnybodyFollows(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	e, err := store.Open("/data", store.Options{FS: vfs.NewMem(), Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	me := ring.Member{ID: e.Identity().Node, Addr: "a:1"}
	first, err := ring.First(ring.ClusterID{1}, []ring.Member{me}, 8, 1)
	if err != nil {
		t.Fatal(err)
	}
	var groups fakeGroups
	var newest atomic.Pointer[ring.Ring]
	var followed []*ring.Ring
	follower := func(old, r *ring.Ring) {
		b, _, err := e.Record(RecordRing)
		if stored, decodeErr := ring.Decode(b); errors.Join(err, decodeErr) != nil ||
			stored.Epoch() != r.Epoch() {
			t.Errorf("the ring on disk is %v (%v), and epoch %d is followed", stored, err,
				r.Epoch())
		}
		if newest.Load() != r || groups.started > len(followed)*9 {
			t.Errorf("the newest ring is %v, and %d replicas were started", newest.Load(),
				groups.started)
		}
		followed = append(followed, old)
	}
	c, err := New(Config{
		Self:      me,
		Engine:    e,
		Groups:    &groups,
		Newest:    &newest,
		Followers: []func(old, r *ring.Ring){follower},
		Logger:    log,
	})
	if err != nil {
		t.Fatal(err)
	}
	second := first.After(first.Epoch())
	for _, r := range []*ring.Ring{first, second, first} { // the last one is old news
		if err := c.adopt(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	if len(followed) != 2 || followed[0] != nil || followed[1] != first || groups.started != 18 {
		t.Errorf("followed after %v, with %d replicas started", followed, groups.started)
	}
	b, _, err := e.Record(RecordRings)
	if all, decodeErr := DecodeRings(b); errors.Join(err, decodeErr) != nil || len(all) != 2 ||
		all[1].Epoch != uint64(second.Epoch()) {
		t.Errorf("the node remembers %v (%v)", all, err)
	}
}

// regressedGroups has only replicas that have lost the end of their log.
type regressedGroups struct{ Groups }

func (regressedGroups) Hint(ring.GroupID) (replica.Hint, bool) {
	return replica.Hint{Halted: "lost", Regressed: 1}, true
}

func TestRegressedNodeServesOnceTheSequencerKnowsIt(t *testing.T) {
	r := makeRing(t, 3)
	me, _ := r.Member(1)
	me.Boot = 7
	c := &Control{cfg: Config{Self: me, Groups: regressedGroups{}, Serving: make(chan struct{}),
		Newest: new(atomic.Pointer[ring.Ring])}}
	c.cfg.Newest.Store(r)
	if c.serves() {
		t.Error("it serves, although the system shard may have no majority")
	}
	r, err := r.Update(me)
	if err != nil {
		t.Fatal(err)
	}
	c.cfg.Newest.Store(r)
	if !c.serves() {
		t.Error("it does not serve")
	}
}
