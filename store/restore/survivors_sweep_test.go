package restore

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
)

// newSurvivors returns a disk with the directories a and b. Each has both shards, in table files.
func newSurvivors(t *testing.T) *vfs.MemFS {
	disk := vfs.NewCrashableMem()
	for i, dir := range []string{"a", "b"} {
		survivor(t, disk, dir, old.Cluster, ring.ReplicaID(i+1), 0, 1)
		e, err := store.Open(dir, options(disk)) // a start moves the WAL into a table
		must(t, err)
		must(t, e.Close())
	}
	return disk
}

// failingSurvivors has failure points in the directories a and b, but not in the target.
func failingSurvivors(disk vfs.FS, f *sweeptest.Fault) Config {
	fs := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if dir, _, _ := strings.Cut(op.Path, "/"); dir != "a" && dir != "b" {
			return nil
		}
		return f.Check("use", op.Path)
	}))

	cfg := Config{Data: "new", Survivors: []string{"a", "b"}, Store: options(fs)}
	cfg.Store.BeforeRead = f.CheckRead
	return cfg
}

// A disk that reports errors may cost its replicas, and the report says so. A lack of memory says
// nothing about them.
func TestSurvivorsAreLeftOutOnlyForDamage(t *testing.T) {
	t.Parallel()
	pristine := newSurvivors(t)
	for _, cause := range []error{syscall.EIO, syscall.ENOMEM} {
		sweep(4, 60).Run(t, func(f *sweeptest.Fault) {
			f.Err = cause
			disk := sweeptest.Clone(pristine)
			cfg := failingSurvivors(disk, f)
			var r *Report
			run := func() (err error) {
				r, err = Run(t.Context(), cfg)
				return err
			}
			if failed := f.During(run); failed != nil {
				must(t, run())
			}

			for s, got := range contents(t, disk, "new") {
				from := r.Shards[s]
				isExcused := cause == syscall.EIO && len(r.Notes) > 0
				if got[string(valueKey(in(ring.ShardID(s)), "k"))] != from.Source ||
					from.State != Complete && !isExcused {
					t.Errorf("after %v, shard %d has %q, and the report is %+v", cause, s, got, r)
				}
			}
		})
	}
}

func TestShortageCostsNoSurvivor(t *testing.T) {
	cfg := Config{Data: "new", Survivors: []string{"a", "b"}, Store: options(newSurvivors(t))}
	failures := []error{syscall.EMFILE}
	cfg.Store.BeforeRead = func([]byte) error {
		defer func() { failures = nil }()
		return errors.Join(failures...)
	}

	if r, err := Run(t.Context(), cfg); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("got %+v, %v", r, err)
	}
}
