package replica

import (
	"log/slog"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// A message counts only if it comes from the node of its sender.
func TestNobodySpeaksForAReplicaOfAnotherNode(t *testing.T) {
	disk := raft.NewMemoryStorage()
	noErr(t, disk.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: proto.Uint64(1), Term: proto.Uint64(1),
		ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}}}}))
	g, err := group.New(group.Config{Group: 1, Storage: disk, Applied: 1, Timing: group.LANTiming,
		Epoch: 1, Holder: shard.Holder{Replica: 2, Node: 20, Boot: 7},
		Logger: RaftLogger(slog.New(slog.DiscardHandler))})
	noErr(t, err)
	d := &Driver{groups: map[ring.GroupID]*member{}}
	m := &member{d: d, id: 1, self: 2, g: g, nodes: addresses{{1, 10}, {3, 30}}}
	d.groups[1] = m
	beat := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: proto.Uint64(3),
		To: proto.Uint64(2), Term: proto.Uint64(g.Term() + 5)}
	for _, say := range []func(from ring.NodeID){
		func(from ring.NodeID) { d.step(0, from, &GroupMessage{Group: 1, Message: beat}) },
		func(from ring.NodeID) { d.ping(0, from, m, &group.Ping{From: 3, To: 2}) },
	} {
		m.isReady = false
		say(10)
		if m.isReady {
			t.Fatal("node 10 spoke for replica 3, which is on node 30")
		}
		say(0)
		if m.isReady {
			t.Fatal("a node without a name spoke for replica 3")
		}
		say(30)
		if !m.isReady {
			t.Fatal("node 30 was not heard")
		}
	}
}
