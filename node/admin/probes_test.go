package admin

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
)

// fakeGroups has a driver that turns each time that somebody looks.
type fakeGroups struct {
	Groups
	stall  time.Duration
	rounds uint64
}

func (d *fakeGroups) DiskStall() time.Duration { return d.stall }

func (d *fakeGroups) Stats() replica.Stats {
	d.rounds++
	return replica.Stats{Rounds: d.rounds}
}

// A driver whose disk stalls goes on turning, and is sick all the same.
func TestHealthOfStalledDisk(t *testing.T) {
	sick := func(g Groups) error {
		a := &Admin{cfg: Config{Failure: func() error {
			return nil
		}, Groups: func() Groups { return g }}}
		return a.sick(t.Context())
	}
	if err := sick(&fakeGroups{}); err != nil {
		t.Errorf("with a disk that works: %v", err)
	}
	if err := sick(&fakeGroups{stall: 7 * time.Second}); err == nil ||
		!strings.Contains(err.Error(), "has not finished a write for 7s") {
		t.Errorf("with a disk that stalls: %v", err)
	}
}

func TestTurns(t *testing.T) {
	for _, c := range []struct {
		turn time.Duration // one each
		ok   bool
	}{{time.Millisecond, true}, {250 * time.Millisecond, true}, {turnTime - 2*turnLook, true},
		{turnTime + 2*turnLook, false}} {
		synctest.Test(t, func(t *testing.T) {
			var rounds atomic.Uint64
			turn := time.AfterFunc(c.turn, func() { rounds.Add(1) })
			defer turn.Stop()
			began := time.Now()
			err := turns(t.Context(), rounds.Load)
			if (err == nil) != c.ok || time.Since(began) > min(turnTime, c.turn+2*turnLook) {
				t.Errorf("a turn after %v: %v after %v", c.turn, err, time.Since(began))
			}
		})
	}
}

// fakeDisk is the data directory of a node in a cluster.
type fakeDisk struct{ DataDir }

func (fakeDisk) Disk() store.Disk         { return store.Disk{} }
func (fakeDisk) Identity() store.Identity { return store.Identity{Cluster: ring.ClusterID{1}} }

func TestLeavingNodeIsNotReady(t *testing.T) {
	slowtest.Only(t)
	r, err := ring.First(ring.ClusterID{1}, []ring.Member{{ID: 1, Addr: "a:1"},
		{ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}, {ID: 4, Addr: "d:1"}}, 8, 3)
	if err != nil {
		t.Fatal(err)
	}
	serving := make(chan struct{})
	close(serving)
	a := &Admin{cfg: Config{Node: 4, Data: fakeDisk{}, Serving: serving, Ring: func() *ring.Ring {
		return r
	}, Groups: func() Groups { return &fakeGroups{} }}}
	a.catchUp.done = make(chan struct{})
	a.catchUp.behind.Store(7)
	if err := a.unready(nil); err == nil || !strings.Contains(err.Error(), "catching up: 7") {
		t.Errorf("of a node that is behind: %v", err)
	}
	close(a.catchUp.done)
	if err := a.unready(nil); err != nil {
		t.Errorf("of a node that serves: %v", err)
	}
	if r, err = r.Leave(4); err != nil {
		t.Fatal(err)
	}
	if err := a.unready(nil); err == nil || !strings.Contains(err.Error(), "leaving the cluster") {
		t.Errorf("of a node that leaves: %v", err)
	}
}

func TestDiskTrouble(t *testing.T) {
	for _, tc := range []struct {
		disk store.Disk
		want string
	}{
		{store.Disk{}, ""}, // it does not say
		{store.Disk{Free: 50e6, Total: 100e6, Stalled: time.Second}, ""},
		{store.Disk{Free: 4e6, Total: 100e6},
			"the disk is nearly full: 4 MB of 100 MB are free, " +
				"and the node exits when none are left"},
		{store.Disk{Free: 30e6, Total: 100e6, Reserve: 20e6},
			"the disk is nearly full: 30 MB of 100 MB are free, " +
				"and new data may be refused below 20 MB"},
		{store.Disk{Free: 19e6, Total: 100e6, Reserve: 20e6, Short: true},
			"the disk is nearly full: 19 MB of 100 MB are free, too few for its reserve of " +
				"20 MB, so shards with a majority on such disks refuse new data"},
		{store.Disk{Free: 4e6, Total: 100e6, Stalled: 7100 * time.Millisecond},
			"the disk has not finished a write for 7s"},
	} {
		if got := diskTrouble(tc.disk); got != tc.want {
			t.Errorf("%+v: %q, want %q", tc.disk, got, tc.want)
		}
	}
}

// haltedGroups has two halted replicas. No shard has an owner.
type haltedGroups struct{ Groups }

func (haltedGroups) Hint(g ring.GroupID) (replica.Hint, bool) {
	if g == ring.SystemGroup || g == ring.ShardID(3).Group() {
		return replica.Hint{Halted: "impossible state"}, true
	}
	return replica.Hint{}, true
}

// TestHaltedReplicasShow checks that status, /readyz and the metrics agree about halted replicas.
func TestHaltedReplicasShow(t *testing.T) {
	r, err := ring.First(ring.ClusterID{1}, []ring.Member{{ID: 1, Addr: "a:1"}}, 8, 1)
	if err != nil {
		t.Fatal(err)
	}
	if got := halted(1, r, haltedGroups{}); len(got) != 2 || got[1].Cause != "impossible state" {
		t.Errorf("the status has %+v", got)
	}
	if got := countShards(1, r, haltedGroups{}); got.halted != 2 || got.replicas-got.known != 8 {
		t.Errorf("the metrics have %+v", got)
	}
	a := &Admin{cfg: Config{Node: 1, Data: fakeDisk{}, Refusals: new(peers.Refusals),
		Ring: func() *ring.Ring { return r }, Groups: func() Groups { return haltedGroups{} }}}
	for _, want := range []string{"have halted (system, shard-3)", "no owner of 8"} {
		if got := a.trouble(); !strings.Contains(got, want) {
			t.Errorf("/readyz says %q, want %q", got, want)
		}
	}
}
