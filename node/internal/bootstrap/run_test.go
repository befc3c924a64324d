package bootstrap

import (
	"context"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
)

// formedCluster is gossip that shows one member of an existing cluster.
type formedCluster struct{ Gossip }

func (formedCluster) View() gossip.View {
	m := gossip.Member{ID: 9, Meta: gossip.Meta{Cluster: ring.ClusterID{9}}}
	return gossip.View{Members: []gossip.Member{m}}
}

func (formedCluster) Changed() <-chan struct{} { return nil }
func (formedCluster) Foreign() error           { return nil }

func (formedCluster) SeedsTried() <-chan struct{} {
	tried := make(chan struct{})
	close(tried)
	return tried
}

// TestJoiningNodePromisesNothing checks that a node cannot become a founder of one cluster while
// another one admits it.
func TestJoiningNodePromisesNothing(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	e, err := store.Open("data", store.Options{FS: vfs.NewMem(), Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	b, err := Open(e, log)
	if err != nil {
		t.Fatal(err)
	}
	members := []ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}}
	proposal, err := msgpack.Marshal(founding.Proposal{ID: ring.ClusterID{1}, Proposer: 1,
		Members: members, Shards: 8, Replicas: 2, Timing: "lan"})
	if err != nil {
		t.Fatal(err)
	}
	err = b.Run(t.Context(), Config{
		Self: founding.Candidate{Member: members[1], Expect: 2, Shards: 8, Replicas: 2,
			Timing: "lan"},
		Gossip: formedCluster{},
		Join: func(ctx context.Context, _ gossip.Member) (bool, error) {
			out, err := b.Requests()[requestPromise](ctx, proposal)
			if err == nil && founding.Outcome(out[0]) == founding.OutcomeCommitted {
				t.Error("the node has promised itself to another cluster")
			}
			return true, nil
		},
	})
	if err != nil {
		t.Error(err)
	}
}
