package bootstrap

import (
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/ring"
)

func FuzzProposal(f *testing.F) {
	b, err := msgpack.Marshal(founding.Proposal{ID: ring.ClusterID{1}, Proposer: 7,
		Members: []ring.Member{{ID: 7, Addr: "127.0.0.1:7420", Boot: 3}},
		Shards:  64, Replicas: 3, Timing: "lan"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := decodeProposal(b); err == nil && (p.ID.IsZero() || p.Proposer == 0 ||
			len(p.Members) == 0) {
			t.Fatalf("%+v was accepted", p)
		}
	})
}
