package replica

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// trio is three drivers in virtual time, each with a replica of the system shard and of two shards.
// The first node owns them all.
type trio struct {
	t     *testing.T
	w     *wire
	nodes []*driverNode
	*Driver
}

const trioShards = 2

// withTrio runs a test in virtual time. set may be nil.
func withTrio(t *testing.T, set func(*DriverConfig), test func(*trio)) {
	synctest.Test(t, func(t *testing.T) {
		c := &trio{t: t, w: &wire{nodes: map[ring.NodeID]*Driver{}, cut: map[ring.NodeID]bool{}}}
		t.Cleanup(c.w.wg.Wait)
		for id := range ring.NodeID(3) {
			c.add(id+1, set)
		}
		for _, n := range slices.Backward(c.nodes) {
			for g := range ring.GroupID(1 + trioShards) {
				noErr(t, n.d.Start(t.Context(), GroupSpec{Group: g, Replicas: firstReplicas(0),
					Founders: []ring.ReplicaID{1, 2, 3}, Owner: c.ownerOf(n, g)}))
			}
		}
		c.Driver = c.nodes[0].d
		c.nodes[0].owner.wait(t, "owners", func() bool {
			return len(c.nodes[0].owner.leases) == trioShards
		})
		test(c)
	})
}

func (c *trio) ownerOf(n *driverNode, g ring.GroupID) shard.Owner {
	if _, ok := g.Shard(); !ok {
		return newFollower()
	}
	return n.owner
}

func (c *trio) add(id ring.NodeID, set func(*DriverConfig)) {
	log, began := slog.New(slog.DiscardHandler), time.Now()
	e, err := store.Open("data", store.Options{FS: vfs.NewMem(), Logger: log,
		JournalBytes: int(id%2) * 16 * smallJournal, Fatal: func(msg string) { panic(msg) }})
	noErr(c.t, err)
	cfg := DriverConfig{Engine: e, Node: id, Boot: 1, Timing: group.LANTiming, Logger: log,
		Network: port{c.w, id}, Now: func() time.Duration { return time.Since(began) }}
	if set != nil {
		set(&cfg)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &driverNode{id: id, e: e, d: NewDriver(cfg), owner: newFollower(), cancel: cancel,
		done: make(chan struct{})}
	c.w.mu.Lock()
	c.w.nodes[id] = n.d
	c.w.mu.Unlock()
	go func() {
		defer close(n.done)
		_ = n.d.Run(ctx)
	}()
	c.nodes = append(c.nodes, n)
	c.t.Cleanup(func() { n.stop(c.t, c.w) })
}

func (c *trio) cut(n ring.NodeID, cut bool) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	c.w.cut[n] = cut
}

// submit submits a batch at the first node. told reports whether it has been reported as applied.
func (c *trio) submit(s ring.ShardID, ws ...shard.Write) (told func() bool) {
	c.t.Helper()
	o := c.nodes[0].owner
	o.mu.Lock()
	l := o.leases[s]
	o.mu.Unlock()
	pos, err := l.Commit(ws)
	noErr(c.t, err)
	return func() bool {
		synctest.Wait()
		o.mu.Lock()
		defer o.mu.Unlock()
		return o.applied[tenure{s, l.Token()}] >= pos
	}
}

// write writes a batch, as an entry of its own.
func (c *trio) write(s ring.ShardID, ws ...shard.Write) {
	c.t.Helper()
	told := c.submit(s, ws...)
	for i := 0; !told(); i++ { // Pebble may wait for a timer
		time.Sleep(time.Millisecond)
		if i == 50 {
			c.t.Fatal("a batch is not applied")
		}
	}
}

func (c *trio) position(s ring.ShardID) shard.Position {
	c.t.Helper()
	all, err := c.Positions(c.t.Context())
	noErr(c.t, err)
	return all[s]
}

func (c *trio) mark(number uint64) map[ring.ShardID]shard.Position {
	c.t.Helper()
	marks, err := c.Mark(c.t.Context(), Round{Token: 1, Number: number}, c.HoldLimit())
	noErr(c.t, err)
	return marks
}

func (c *trio) lift(number uint64, want ...ring.ShardID) (held time.Duration) {
	c.t.Helper()
	confirmed, held, err := c.Lift(c.t.Context(), Round{Token: 1, Number: number})
	if err != nil || !slices.Equal(confirmed, want) {
		c.t.Fatalf("round %d: %v have confirmed, want %v: %v", number, confirmed, want, err)
	}
	return held
}

func kv(key, value string) shard.Write {
	return shard.Write{Key: []byte(key), Value: []byte(value)}
}

// TestMarkHoldsUntilLift: a moment confirms without waiting for a tick, also when the driver rests.
func TestMarkHoldsUntilLift(t *testing.T) {
	for _, clock := range []bool{false, true} {
		withTrio(t, func(cfg *DriverConfig) { cfg.Clock = clock }, func(c *trio) {
			c.write(0, kv("a", "1"))
			time.Sleep(5*time.Second + 7*time.Millisecond)
			before := c.position(0)
			if marks := c.mark(1); len(marks) != trioShards || marks[0] != before {
				c.t.Fatalf("marks %v; shard 0 is at %v", marks, before)
			}
			told := c.submit(0, kv("a", "2"))
			time.Sleep(30 * time.Millisecond)
			if told() || c.position(0).Index != before.Index+1 {
				c.t.Fatal("a batch must be committed during a hold, and not be reported")
			}
			began := time.Now()
			held := c.lift(1, 0, 1)
			if held != 30*time.Millisecond || !told() || time.Since(began) > 0 {
				c.t.Errorf("held for %v, told: %v, after %v", held, told(), time.Since(began))
			}
			c.lift(1, 0, 1) // a lift may come twice
			marks, err := c.nodes[1].d.Mark(c.t.Context(), Round{Token: 1, Number: 1},
				c.nodes[1].d.HoldLimit())
			if err != nil || len(marks) > 0 {
				c.t.Errorf("a follower has marked %v: %v", marks, err)
			}
		})
	}
}

func TestHoldEndsByItself(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		time.Sleep(5*time.Second + 7*time.Millisecond) // between two ticks of a driver that rests
		c.mark(1)
		told := c.submit(0, kv("a", "1"))
		time.Sleep(c.HoldLimit() - time.Millisecond)
		if told() {
			c.t.Fatal("the hold ends early")
		}
		time.Sleep(time.Millisecond)
		if !told() {
			c.t.Fatal("the hold goes on")
		}
		time.Sleep(time.Second)
		if held := c.lift(1); held != 100*time.Millisecond {
			c.t.Errorf("held for %v", held)
		}
	})
}

func TestOldRoundsHoldNothing(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		c.mark(2)
		c.lift(1) // not this round
		c.lift(2, 0, 1)
		c.lift(4) // overtakes its mark
		for _, r := range []Round{{Token: 1, Number: 2}, {Token: 1, Number: 4}, {Number: 9}} {
			if _, err := c.Mark(c.t.Context(), r, c.HoldLimit()); !errors.Is(err, ErrOldRound) {
				c.t.Errorf("%+v: %v", r, err)
			}
		}
		c.write(0, kv("a", "1"))
		marks, err := c.Mark(c.t.Context(), Round{Token: 2, Number: 1}, c.HoldLimit())
		if len(marks) != trioShards {
			c.t.Errorf("a new writer has marked %v: %v", marks, err)
		}
	})
}

// TestCutOffOwnerDoesNotConfirm: its replies do not wait for the majority, and Lift ends.
func TestCutOffOwnerDoesNotConfirm(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		c.mark(1)
		told := c.submit(0, kv("a", "1"))
		synctest.Wait()
		c.cut(1, true)
		began := time.Now()
		go func() {
			time.Sleep(time.Millisecond)
			if !told() {
				c.t.Error("a reply waits for the confirmation")
			}
		}()
		c.lift(1)
		if time.Since(began) > time.Second {
			c.t.Errorf("Lift has taken %v", time.Since(began))
		}
	})
}

func TestHandOverVoidsItsMark(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		time.Sleep(time.Second)
		c.mark(1)
		noErr(c.t, c.HandOver(c.t.Context(), ring.ShardID(0).Group(), 2))
		c.lift(1, 1)
	})
}
