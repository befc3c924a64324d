package replica

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/store/shard"
)

func TestOnlyAFenceOutsideTheSendersPastHasDiverged(t *testing.T) {
	snapshot := &raftpb.Message{Context: shard.AppendReplicaHistory(nil, &shard.ReplicaHistory{
		Head: shard.HistoryHead{Index: 40, Ended: 8,
			Tenure: shard.Tenure{Number: 9, Token: 30, Prev: 20, Seq: 5}},
		Tenures: []shard.Tenure{{Number: 7, Token: 10, Seq: 5}, {Number: 8, Token: 20, Prev: 10}}})}

	for own, want := range map[shard.Fence]bool{
		{}:                   false,
		{Token: 3, Seq: 99}:  false,
		{Token: 10, Seq: 4}:  false,
		{Token: 10, Seq: 5}:  false,
		{Token: 30, Seq: 99}: false,
		{Token: 41}:          false,

		{Token: 10, Seq: 6}:  true,
		{Token: 15}:          true,
		{Token: 20, Term: 1}: true,
		{Token: 40}:          true,

		{Token: 30, Holder: shard.Holder{Boot: 1}}: true,
	} {
		if hasDiverged(own, snapshot) != want {
			t.Errorf("%+v: want %v", own, want)
		}
		if hasDiverged(own, new(raftpb.Message)) {
			t.Errorf("%+v refuses a snapshot without tenures", own)
		}
	}
}
