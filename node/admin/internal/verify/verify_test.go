//go:build slow

package verify

import (
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// FuzzAnswers decodes the answers that a verification gets from nodes, and judges them.
func FuzzAnswers(f *testing.F) {
	history := shard.AppendReplicaHistory(nil, &shard.ReplicaHistory{Node: 7, Replica: 1,
		Head: shard.NewHistory(5, shard.Fence{Token: 2}, nil).Head()})
	for _, v := range []any{
		ops.Status{Cluster: "c", Nodes: []ops.NodeStatus{{ID: "a", Addr: "b"}},
			Moves: []ops.Move{{Group: "shard-1"}}},
		ops.Where{Object: "C/k", Owner: ops.NodeInfo{ID: "a"}, Replicas: []ops.NodeInfo{{}}},
		[]historyAnswer{{Group: 1, History: history}, {Group: 2, Error: "gone"}},
		[]control.Adopted{{Epoch: 1, Hash: 2, When: 3}, {Epoch: 2, Hash: 5}},
	} {
		b, err := msgpack.Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(_ *testing.T, b []byte) {
		_ = transport.DecodeBody(b, new(ops.Status))
		_ = transport.DecodeBody(b, new(ops.Where))
		if seen, err := control.DecodeRings(b); err == nil {
			ringViolations(map[string][]control.Adopted{"a": seen, "b": {{Epoch: 1, Hash: 1}}})
		}
		if all, err := decodeHistories(b); err == nil {
			for g, h := range all {
				audit.Histories(g, []shard.ReplicaHistory{h})
			}
		}
	})
}

func TestRingViolations(t *testing.T) {
	bad, from, to := ringViolations(map[string][]control.Adopted{"a": {{Epoch: 1, Hash: 1},
		{Epoch: 2, Hash: 2}}, "b": {{Epoch: 2, Hash: 3}, {Epoch: 1, Hash: 1}}})
	if len(bad) != 2 || from != 1 || to != 2 {
		t.Errorf("epochs %d to %d: %q", from, to, bad)
	}
}
