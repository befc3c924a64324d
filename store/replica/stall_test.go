package replica

import (
	"bytes"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// stallingDisk is a disk whose fsyncs neither fail nor end while it stalls.
type stallingDisk struct {
	mu      sync.Mutex
	works   chan struct{} // closed, unless the disk stalls
	waiting chan struct{} // gets a value for each fsync that hangs
}

func newStallingDisk() *stallingDisk {
	d := &stallingDisk{works: make(chan struct{}), waiting: make(chan struct{}, 1000)}
	close(d.works)
	return d
}

func (d *stallingDisk) stall() (end func()) {
	works := make(chan struct{})
	d.mu.Lock()
	d.works = works
	d.mu.Unlock()
	return sync.OnceFunc(func() { close(works) })
}

func (d *stallingDisk) wrap(fs vfs.FS) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if o.Kind != errorfs.OpFileSync && o.Kind != errorfs.OpFileSyncData {
			return nil
		}
		d.mu.Lock()
		works := d.works
		d.mu.Unlock()
		select {
		case <-works:
		default:
			d.waiting <- struct{}{}
			<-works
		}
		return nil
	}))
}

// startStalling starts three drivers whose disks can stall, and returns them with the owner of
// shard 0.
func startStalling(t *testing.T) (w *wire, nodes []*driverNode, owner *driverNode) {
	w, nodes = startDriversWith(t, 1<<20, func(_ *wire, n *driverNode) {
		n.disk = newStallingDisk()
		n.wrap = n.disk.wrap
	})
	owner = owned(t, nodes...)[0]
	owner.put(t, 0, "a", 10)
	return w, nodes, owner
}

// TestStalledDiskGivesItsShardsAway: while an owner's disk does not finish a write, other nodes own
// its shards, and the node says what is wrong.
func TestStalledDiskGivesItsShardsAway(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	_, nodes, owner := startStalling(t)
	if owner.d.DiskStall() != 0 {
		t.Fatal("a disk that works counts as stalled")
	}
	end := owner.disk.stall()
	t.Cleanup(end)
	owner.owner.mu.Lock()
	lease := owner.owner.leases[0]
	owner.owner.mu.Unlock()
	_, err := lease.Commit([]shard.Write{{Key: []byte("x"), Value: []byte("y")}})
	noErr(t, err)
	var others []*driverNode
	for _, n := range nodes {
		if n != owner {
			others = append(others, n)
		}
	}
	next := owned(t, others...)[0]
	next.put(t, 0, "b", 10)
	if lease.Valid() {
		t.Error("two owners")
	}
	if owner.d.DiskStall() < stallTime {
		t.Errorf("the disk has stalled for %v, says its driver", owner.d.DiskStall())
	}
	end()
	owner.owner.wait(t, "the old owner to follow", func() bool {
		return owner.owner.leases[0] == nil
	})
	for owner.value(t, 0, "b") != 10 { // it catches up
		runtime.Gosched()
	}
	if owner.d.DiskStall() != 0 {
		t.Error("the disk works again, and counts as stalled")
	}
}

// TestStopDoesNotWaitForAStalledDisk: the process ends even if a write does not.
func TestStopDoesNotWaitForAStalledDisk(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	_, _, owner := startStalling(t)
	said := make(chan string, 1)
	owner.fatal = func(msg string) { // the process ends here
		said <- msg
		runtime.Goexit()
	}
	end := owner.disk.stall()
	t.Cleanup(end)
	owner.owner.mu.Lock()
	lease := owner.owner.leases[0]
	owner.owner.mu.Unlock()
	_, err := lease.Commit([]shard.Write{{Key: []byte("x"), Value: []byte("y")}})
	noErr(t, err)
	<-owner.disk.waiting
	owner.cancel()
	select {
	case msg := <-said:
		if msg != errStalled.Error() {
			t.Errorf("it ended with %q", msg)
		}
	case <-time.After(20 * time.Second):
		t.Error("the driver waits for the disk")
	}
}

// writers records which functions of this package change the disk on the driver's goroutine.
type writers struct {
	mu    sync.Mutex
	files int // number of files created, including Pebble's log files
	from  map[string]bool
}

func (w *writers) MaybeError(o errorfs.Op) error {
	if o.Kind.ReadOrWrite() == errorfs.OpIsRead {
		return nil
	}
	stack := make([]byte, 16<<10)
	stack = stack[:runtime.Stack(stack, false)]
	w.mu.Lock()
	defer w.mu.Unlock()
	if o.Kind == errorfs.OpCreate || o.Kind == errorfs.OpReuseForWrite {
		w.files++
	}
	if bytes.Contains(stack, []byte("replica.(*Driver).round")) {
		w.from[string(stack)] = true
	}
	return nil
}

func (w *writers) String() string { return "writers" }

// TestDriverNeverWrites: the goroutine that renews leases changes no file, not even when Pebble
// changes to a new log file. Otherwise it would wait for the disk.
func TestDriverNeverWrites(t *testing.T) {
	slowtest.Only(t)
	w := &writers{from: map[string]bool{}}
	_, nodes := startDriversWith(t, 64<<10, func(_ *wire, n *driverNode) {
		n.wrap = func(fs vfs.FS) vfs.FS { return errorfs.Wrap(fs, w) }
	})
	at := owned(t, nodes...)
	w.mu.Lock()
	files := w.files
	w.mu.Unlock()
	for i := 0; ; i++ {
		for g, n := range at {
			n.put(t, g, "a", 100)
			n.removeAll(t, g, "a")
		}
		w.mu.Lock()
		made, from := w.files-files, w.from
		w.mu.Unlock()
		if len(from) > 0 {
			for stack := range from {
				t.Errorf("the driver's goroutine writes:\n%s", stack)
			}
			return
		}
		if made >= 20 {
			return
		}
		if i == 1000 {
			t.Fatalf("%d files were made: this test holds nothing", made)
		}
	}
}
