package replica

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func applyTo(state map[string]string, ws []shard.Write) {
	for _, w := range ws {
		maps.DeleteFunc(state, func(k, _ string) bool { return w.Removes([]byte(k)) })
		if !w.Delete {
			state[string(w.Key)] = string(w.Value)
		}
	}
}

func drawWrite(rng *rand.Rand, size int) shard.Write {
	key := func() []byte { return []byte{'a' + byte(rng.IntN(20))} }
	switch rng.IntN(12) {
	case 0:
		return shard.Write{Key: key(), End: key(), Delete: true}
	case 1:
		return shard.Write{Key: key(), Delete: true}
	}
	return kv(string(key()), strings.Repeat(string(key()), rng.IntN(size)))
}

// TestReadLogLeadsToTheState: on every replica, in steps of any size, from memory and from disk.
func TestReadLogLeadsToTheState(t *testing.T) {
	withTrio(t, func(cfg *DriverConfig) { cfg.KeepLogs = true }, func(c *trio) {
		rng, want := rand.New(rand.NewPCG(1, 2)), map[string]string{}
		from := c.position(0)
		for range 100 {
			ws := []shard.Write{drawWrite(rng, 8000), drawWrite(rng, 8000)}
			applyTo(want, ws)
			c.write(0, ws...)
			c.write(1, drawWrite(rng, 100))
		}
		to := c.mark(1)[0]
		c.submit(0, kv("later", "x"))()
		for i, maxBytes := range []int{1 << 30, 0, 50_000} {
			got, at := map[string]string{}, from
			for at.Index < to.Index {
				ws, next, err := c.nodes[i].d.ReadLog(c.t.Context(), 0, at, to.Index, maxBytes)
				noErr(c.t, err)
				if maxBytes == 0 && next.Index != at.Index+1 || maxBytes == 1<<30 && len(ws) > 50 {
					c.t.Fatalf("%d bytes: %d writes from %d to %d", maxBytes, len(ws), at.Index,
						next.Index)
				}
				applyTo(got, ws)
				at = next
			}
			if at != to || !maps.Equal(got, want) {
				c.t.Errorf("node %d: another state, at %+v for %+v", i+1, at, to)
			}
			time.Sleep(time.Second) // followers learn the commit index
		}
	})
}

func TestEffectsLeaveOutRefusedBatches(t *testing.T) {
	from := shard.Position{Index: 10, Fence: shard.Fence{Token: 3, Seq: 1}}
	var entries []*raftpb.Entry
	add := func(token shard.Token, seq uint64, w shard.Write) {
		entries = append(entries, &raftpb.Entry{Index: new(from.Index + 1 + uint64(len(entries))),
			Data: shard.AppendWrite(shard.AppendBatchHead(nil, token, seq, 1), &w)})
	}
	add(3, 2, kv("a", "taken"))
	add(3, 2, kv("a", "twice"))
	add(2, 3, kv("b", "stale"))
	add(3, 4, kv("c", "after a gap"))
	ws, at, err := Effects(from, entries)
	if err != nil || len(ws) != 1 || string(ws[0].Value) != "taken" || at.Index != 14 ||
		at.Fence.Seq != 2 {
		t.Errorf("%v at %+v: %v", ws, at, err)
	}
}

// TestReadPageStoresFirst: pages have what a mark has named, although it was not yet in Pebble.
func TestReadPageStoresFirst(t *testing.T) {
	withTrio(t, nil, func(c *trio) {
		want := map[string]string{"empty": "", "large": strings.Repeat("x", 1000)}
		for i := range 30 {
			want[fmt.Sprint("key", i)] = fmt.Sprint("value", i)
		}
		for k, v := range want {
			c.write(0, kv(k, v))
		}
		at, got, pages := c.position(0), map[string]string{}, 0
		var after []byte
		for more := true; more; pages++ {
			ws, index, m, err := c.ReadPage(c.t.Context(), 0, after, at.Index, 100)
			if err != nil || index < at.Index || len(ws) == 0 || len(ws) > 5 {
				c.t.Fatalf("%d keys at %d: %v", len(ws), index, err)
			}
			applyTo(got, ws)
			after, more = ws[len(ws)-1].Key, m
		}
		if !maps.Equal(got, want) {
			c.t.Errorf("%d pages have %v", pages, got)
		}
		if ws, _, more, err := c.ReadPage(c.t.Context(), 1, nil, 0, 100); len(ws) > 0 || more ||
			err != nil {
			c.t.Errorf("an empty shard: %v, %v, %v", ws, more, err)
		}
	})
}

func TestReadsOfWhatIsNotHere(t *testing.T) {
	withTrio(t, func(cfg *DriverConfig) { cfg.LogBytes = 1000 }, func(c *trio) {
		ctx, from := c.t.Context(), c.position(0)
		for range 20 {
			c.write(0, kv("a", strings.Repeat("x", 200)))
		}
		time.Sleep(time.Second)
		to := c.position(0)
		want := func(what string, s ring.ShardID, index uint64, logErr, pageErr error) {
			c.t.Helper()
			at := shard.Position{Index: min(from.Index, index)}
			if _, _, err := c.ReadLog(ctx, s, at, index, 1<<20); !errors.Is(err, logErr) {
				c.t.Errorf("the log, %s: %v", what, err)
			}
			if _, _, _, err := c.ReadPage(ctx, s, nil, index, 1<<20); !errors.Is(err, pageErr) {
				c.t.Errorf("a page, %s: %v", what, err)
			}
		}
		want("truncated", 0, to.Index, ErrTruncated, nil)
		want("not decided", 0, to.Index+1, ErrBehind, ErrBehind)
		want("no replica", 7, 0, ErrBehind, ErrBehind)
		noErr(c.t, c.Start(ctx, GroupSpec{Group: ring.ShardID(7).Group(),
			Replicas: firstReplicas(0)}))
		want("before the first snapshot", 7, 0, ErrBehind, ErrBehind)
	})
}

// TestReadsAfterASnapshot: the replica has the state, and none of the entries before it.
func TestReadsAfterASnapshot(t *testing.T) {
	withTrio(t, func(cfg *DriverConfig) { cfg.LogBytes = 1000 }, func(c *trio) {
		c.cut(3, true)
		from := c.position(0)
		for i := range 20 {
			c.write(0, kv(fmt.Sprint(i), strings.Repeat("x", 200)))
		}
		time.Sleep(time.Second)
		d, to := c.nodes[2].d, c.position(0)
		c.reads(0, from, ErrBehind, c.nodes[2])
		c.cut(3, false)
		time.Sleep(5 * time.Second)
		c.reads(0, from, ErrTruncated, c.nodes[2])
		ws, _, _, err := d.ReadPage(c.t.Context(), 0, nil, to.Index, 1<<20)
		if len(ws) != 20 || d.Stats().Installed == 0 {
			c.t.Errorf("%d keys after %d snapshots: %v", len(ws), d.Stats().Installed, err)
		}
	})
}

// TestRemovalDuringReads: a read gets all or ErrBehind, and the process goes on.
func TestRemovalDuringReads(t *testing.T) {
	withTrio(t, func(cfg *DriverConfig) { cfg.KeepLogs = true }, func(c *trio) {
		ctx, g, from := c.t.Context(), ring.ShardID(0).Group(), c.position(0)
		for i := range 40 {
			c.write(0, kv(fmt.Sprint(i), strings.Repeat("x", 10_000)))
		}
		to := c.position(0)
		var m *member
		noErr(c.t, c.on(ctx, func() error { m = c.groups[g]; return nil }))
		ended := make(chan error)
		for _, page := range []bool{false, true} {
			go func() {
				for {
					ws, _, err := c.ReadLog(ctx, 0, from, to.Index, 1<<30)
					if page {
						ws, _, _, err = c.ReadPage(ctx, 0, nil, to.Index, 1<<30)
					}
					if err == nil && len(ws) != 40 {
						err = fmt.Errorf("%d keys", len(ws))
					}
					if err != nil {
						ended <- err
						return
					}
				}
			}()
		}
		noErr(c.t, c.Remove(ctx, g))
		for range 2 {
			if err := <-ended; !errors.Is(err, ErrBehind) {
				c.t.Error(err)
			}
		}
		// A reader that found the replica just before.
		_, err := m.log.entries(from.Index+1, to.Index+1, 1<<30)
		if err == nil || !m.dropped.Load() {
			c.t.Errorf("the entries of a removed replica: %v", err)
		}
	})
}
