package replica

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/node/slowtest"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// A node comes back, and no other can read the entries that it lacks.
func TestReplicaResumesWhenItsLogCanBeRead(t *testing.T) {
	slowtest.Only(t)
	const logBytes = 256 << 20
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
	await := func(what string, done func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !done(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("waited in vain until %s", what)
			}
		}
	}
	isHalted := func(n *driverNode) bool {
		h, _ := n.d.Hint(ring.ShardID(0).Group())
		return h.Halted != ""
	}

	// Node 2 leads, because its journal has room for a whole memtable.
	leader, late := nodes[1], nodes[2]
	owned(t, nodes...)
	late.stop(t, w)
	write := func(value []byte) {
		if at := owned(t, nodes[:2]...)[0]; at != leader {
			_ = at.d.HandOver(t.Context(), ring.ShardID(0).Group(), leader.id)
			return
		}
		leader.owner.mu.Lock()
		l := leader.owner.leases[0]
		leader.owner.mu.Unlock()
		if l != nil {
			_, _ = l.Commit([]shard.Write{{Key: []byte("a"), Value: value}})
		}
	}
	await("entries are in files", func() bool {
		write(make([]byte, 64<<10))
		return leader.e.Stats().L0Sublevels > 0
	})

	fails.Store(true)
	startDriver(t, w, late, logBytes)
	await("the replica halts", func() bool { return isHalted(leader) || isHalted(nodes[0]) })
	await("an attempt to open it fails", func() (isDropped bool) {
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
	await("all resume", func() bool { return !isHalted(nodes[0]) && !isHalted(leader) })
	owned(t, nodes...)[0].put(t, 0, "b", 3)
	for _, n := range nodes {
		await("it is applied", func() bool { return n.value(t, 0, "b") == 3 })
	}
}
