package nodetest

import (
	"math/rand/v2"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// KillAt cuts the power of node i just before the n-th change of its disk from now on; 1 is the
// next. A change is a write, a sync, or the creation, renaming or removal of a file. This is also
// how a process ends whose disk refuses the change. Of the unsynced data, successive calls of
// KillAt keep nothing, then some blocks and names of files, then everything. Node(i) returns nil
// once it has happened.
func (c *Cluster) KillAt(i, n int) {
	c.t.Helper()
	if n < 1 {
		c.t.Fatalf("nodetest: invalid number %d of a disk change: want 1 or more", n)
	}
	c.running(i).fuse.arm(n)
}

// fuse cuts a machine's power at a change of its disk.
type fuse struct {
	mu   sync.Mutex
	left int // changes left; 0: not armed
	used uint64
}

func (f *fuse) arm(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left = n
}

// trigger is called before each change. If the power fails now, it returns what the disk keeps.
func (f *fuse) trigger() (cfg vfs.CrashCloneCfg, yes bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left == 0 {
		return cfg, false
	}
	if f.left--; f.left > 0 {
		return cfg, false
	}
	rng := rand.New(rand.NewPCG(f.used, 0))
	cfg = vfs.CrashCloneCfg{
		UnsyncedDataPercent: []int{0, 1 + rng.IntN(99), 100}[f.used%3],
		RNG:                 rng,
	}
	f.used++
	return cfg, true
}

// fs returns the disk for one run of a node. After a loss of power the node may go on for a moment,
// but the next run finds none of its changes.
func (m *machine) fs() vfs.FS {
	off := m.off
	return plainFS{errorfs.Wrap(m.disk, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if o.Kind.ReadOrWrite() != errorfs.OpIsWrite || o.Kind == errorfs.OpFileClose ||
			o.Kind == errorfs.OpLock {
			return nil
		}
		select {
		case <-off:
		default:
			if cfg, yes := m.fuse.trigger(); yes {
				m.losePower(cfg)
			}
		}
		return nil
	}))}
}

// plainFS does not reuse old files. MemFS would lock twice there, and hang if the power fails at
// that moment. And errorfs does not see the writes to a reused file.
type plainFS struct{ vfs.FS }

func (p plainFS) ReuseForWrite(oldname, newname string,
	category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := p.Remove(oldname); err != nil {
		return nil, err
	}
	return p.Create(newname, category)
}
