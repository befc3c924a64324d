package store

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The power fails at each change. The next start is always the same new node of the same cluster.
func TestCrashWhileBecomingANewNode(t *testing.T) {
	slowtest.Only(t)
	base, old := makeMember(t)
	e, err := Open("/d", rescueOptions(base, false))
	must(t, err)
	must(t, e.PlanNewNode())
	must(t, e.Close())
	files := listData(t, base.CrashClone(vfs.CrashCloneCfg{}), "/d")

	for k := int64(1); ; k++ {
		fs := base.CrashClone(vfs.CrashCloneCfg{})
		var count atomic.Int64
		var crashed atomic.Pointer[vfs.MemFS]
		crash := errorfs.InjectorFunc(func(o errorfs.Op) error {
			if o.Kind.ReadOrWrite() == errorfs.OpIsWrite && count.Add(1) == k {
				crashed.Store(fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(k%2) * 100,
					RNG: rand.New(rand.NewPCG(uint64(k), 0))}))
			}
			return nil
		})
		e, err := Open("/d", rescueOptions(errorfs.Wrap(fs, crash), false))
		must(t, err)
		want := e.Identity()
		must(t, e.Close())
		if want.Node == old.Node || want.Cluster != old.Cluster {
			t.Fatalf("%v has become %v", old, want)
		}
		if crashed.Load() == nil {
			return
		}

		e, err = Open("/d", rescueOptions(crashed.Load(), false))
		must(t, err)
		folders, err := e.ListDamagedFolders()
		must(t, err)
		if e.Identity() != want || len(folders) != 1 || len(e.Rebuilds()) > 0 {
			t.Fatalf("crash %d: got %v, %v and %v", k, e.Identity(), folders, e.Rebuilds())
		}
		for folder := range folders {
			if kept := listData(t, crashed.Load(), "/d/"+folder); !slices.Equal(kept, files) {
				t.Fatalf("crash %d: %q are kept of %q", k, kept, files)
			}
		}
		must(t, e.CreateReplica(1, 1, nil))
		must(t, e.Close())
	}
}
