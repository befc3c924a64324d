package bootstrap

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
)

// After a crash at any sync of the first start, the next one founds the cluster with the restored
// settings. An ID that gossip may have shown stays.
func TestCrashWhileFoundingRestored(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	options := func(fs vfs.FS) store.Options {
		return store.Options{FS: fs, Logger: log, MemTableBytes: 1 << 20}
	}
	// start returns the cluster's ID, and calls named when gossip would start.
	start := func(fs vfs.FS, opened, named func()) ring.ClusterID {
		e, err := store.Open("new", options(fs))
		must(err)
		defer e.Close()
		opened()
		must(NameRestored(e))
		b, err := Open(e, log)
		must(err)
		named()
		id := e.Identity()
		must(b.FoundRestored(e, ring.Member{ID: id.Node, Addr: "here:1"}))
		r, err := b.FirstRing()
		must(err)
		was, err := WasRestored(e)
		must(err)
		if r == nil || r.Shards() != 5 || len(r.Members()) != 1 || id.Replicas != 2 ||
			id.Timing != "slow" || id.Cluster.IsZero() || e.Restored() || !was {
			t.Fatalf("identity %+v, ring %v, restored %v, was %v", id, r, e.Restored(), was)
		}
		return id.Cluster
	}
	disk := vfs.NewCrashableMem()
	e, err := store.BeginRestore("new", options(disk))
	must(err)
	must(errors.Join(e.FinishRestore(5, 2, "slow"), e.Close()))

	type crash struct {
		fs    vfs.FS
		named bool
	}
	crashes := make(chan crash, 1000)
	var opened, named atomic.Bool
	id := start(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		was := named.Load()
		if opened.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			crashes <- crash{disk.CrashClone(vfs.CrashCloneCfg{}), was}
		}
		return nil
	})), func() { opened.Store(true) }, func() { named.Store(true) })
	close(crashes)
	for c := range crashes {
		if got := start(c.fs, func() {}, func() {}); c.named && got != id {
			t.Errorf("the cluster was %v, and is %v after a crash", id, got)
		}
	}
}
