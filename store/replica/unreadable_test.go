package replica

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// A node comes back, and no other can read the entries that it lacks.
func TestReplicaResumesWhenItsLogCanBeRead(t *testing.T) {
	slowtest.Only(t)
	const logBytes = 1 << 30
	var fails atomic.Bool
	w, nodes := startDriversWith(t, logBytes, func(_ *wire, n *driverNode) {
		n.wrap = func(fs vfs.FS) vfs.FS {
			return errorfs.Wrap(fs, errorfs.InjectorFunc(func(o errorfs.Op) error {
				if n.id != 3 && o.Kind == errorfs.OpFileReadAt && fails.Load() {
					return syscall.EIO
				}
				return nil
			}))
		}
	})
	isHalted := func(n *driverNode) bool {
		h, _ := n.d.Hint(ring.ShardID(0).Group())
		return h.Halted != ""
	}

	// Node 2 leads, because its journal has room for a whole memtable.
	leader, late := nodes[1], nodes[2]
	owned(t, nodes...)
	late.stop(t, w)
	written := 0
	write := func(value []byte) {
		if at := owned(t, nodes[:2]...)[0]; at != leader {
			_ = at.d.HandOver(t.Context(), ring.ShardID(0).Group(), leader.id)
			return
		}
		leader.owner.mu.Lock()
		l := leader.owner.leases[0]
		leader.owner.mu.Unlock()
		if l != nil && written < 40<<20 { // more than a memtable, and too little for a truncation
			// Writes of one key would be merged in an entry, and not fill the memtable.
			key := fmt.Appendf(nil, "a%d", written)
			if _, err := l.Commit([]shard.Write{{Key: key, Value: value}}); err == nil {
				written += len(value)
			}
		}
	}
	var peak uint64 // of the WAL; a compaction may empty level 0 between two looks
	awaitTrue(t, "a memtable is flushed", func() bool {
		size := leader.e.Stats().WALBytes
		if size+1<<20 < peak {
			return true
		}
		peak = max(peak, size)
		write(make([]byte, 64<<10))
		return false
	})

	fails.Store(true)
	startDriver(t, w, late, logBytes)
	awaitTrue(t, "the replica halts", func() bool {
		_ = nodes[0].d.HandOver(t.Context(), ring.ShardID(0).Group(), leader.id)
		return isHalted(leader)
	})
	awaitTrue(t, "an attempt to open it fails", func() (isDropped bool) {
		_ = leader.d.on(t.Context(), func() error {
			isDropped = leader.d.groups[ring.ShardID(0).Group()] == nil
			return nil
		})
		return isDropped
	})
	if !isHalted(leader) {
		t.Error("the replica is not reported")
	}

	fails.Store(false)
	awaitTrue(t, "all resume", func() bool { return !isHalted(nodes[0]) && !isHalted(leader) })

	// The shard may still change its owner, which drops a write. Each tenure gets one attempt.
	var tried shard.Token
	for _, n := range nodes {
		awaitTrue(t, "a write is applied", func() bool {
			owner := owned(t, nodes...)[0].owner
			owner.mu.Lock()
			l := owner.leases[0]
			owner.mu.Unlock()
			if l != nil && l.Token() != tried {
				tried = l.Token()
				_, _ = l.Commit([]shard.Write{{Key: []byte("b"), Value: []byte{7: 3}}})
			}
			return n.value(t, 0, "b") == 3
		})
	}
}

func TestFailedReadMovesTheShardIfAnotherNodeIsHealthy(t *testing.T) {
	slowtest.Only(t)
	var failing atomic.Pointer[driverNode]
	w, nodes := startDriversWith(t, 0, func(_ *wire, n *driverNode) {
		n.wrap = func(fs vfs.FS) vfs.FS {
			return errorfs.Wrap(fs, errorfs.InjectorFunc(func(o errorfs.Op) error {
				if o.Kind == errorfs.OpFileReadAt && failing.Load() == n {
					return syscall.EIO
				}
				return nil
			}))
		}
	})
	owned(t, nodes...)[0].put(t, 0, "b", 300)
	for _, n := range nodes { // a start writes tables
		awaitTrue(t, "it is applied", func() bool { return n.value(t, 0, "b") == 300 })
	}
	for _, n := range nodes {
		n.stop(t, w)
		startDriver(t, w, n, 0)
	}

	// A driver alone keeps the shard for seconds, and then retreats with another reason.
	awaitTrue(t, "a read hands the shard over", func() bool {
		n := owned(t, nodes...)[0]
		n.owner.mu.Lock()
		l := n.owner.leases[0]
		n.owner.mu.Unlock()
		if l == nil {
			return false
		}

		failing.Store(n)
		_, _, err := l.Get([]byte("b-0150"))
		failing.Store(nil)
		n.e.RecheckDamage(t.Context())
		why, ok := errors.AsType[*shard.MovedError](err)
		return ok && why.Reason == group.HandedOver
	})
}

func awaitTrue(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
