package control

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
)

func TestHeldClusterAdmitsOnlyNodesThatKnowHolds(t *testing.T) {
	e, err := store.Open("/data",
		store.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	r, err := ring.First(ring.ClusterID{1}, []ring.Member{{ID: e.Identity().Node, Addr: "a:1"}},
		8, 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, hold := range []shard.Hold{{Since: 5}, {}} {
		b := e.NewBatch()
		b.ApplyWrites(ring.ShardID(7).Group(), []shard.Write{hold.Write("", "")})
		if err := errors.Join(b.Commit(false), b.Close()); err != nil {
			t.Fatal(err)
		}
		for _, a := range []Admission{{}, {KnowsHolds: true}} {
			if err := a.checkHold(e, r); (err != nil) != (hold.Holds() && !a.KnowsHolds) {
				t.Errorf("%+v under %+v: %v", a, hold, err)
			}
		}
	}
}
