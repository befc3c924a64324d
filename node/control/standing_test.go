package control

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

func TestVoterWithUnappliedEntriesCallsNoNodeReplaced(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	e, err := store.Open("/data",
		store.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler)})
	must(err)
	defer e.Close()
	_, err = replica.CreateLog(e, ring.SystemGroup, 1, []ring.ReplicaID{1})
	must(err)
	r, err := ring.First(ring.ClusterID{1}, []ring.Member{{ID: 1, Addr: "a:1"}}, 4, 3)
	must(err)

	const away = 2
	b := e.NewBatch()
	defer b.Close()
	b.ApplyWrites(ring.SystemGroup,
		[]shard.Write{{Key: ringKey, Value: r.Encode()}, replacedWrite([]ring.NodeID{away})})
	must(b.Commit(true))
	if got := ReadStanding(e, away, r.Epoch()); got != verdict.Replaced {
		t.Errorf("with its log applied: got %v, want Replaced", got)
	}

	b.Reset()
	b.SetEntry(ring.SystemGroup, 2, nil, []byte("may be a remove"))
	must(b.Commit(true))
	if got := ReadStanding(e, away, r.Epoch()); got != verdict.Missing {
		t.Errorf("with one more entry: got %v, want Missing", got)
	}
}
