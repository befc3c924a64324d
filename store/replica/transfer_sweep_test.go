package replica

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// A deposed leader stops sending without a word, and its successor may need no snapshot.
func TestSnapshotOfDeposedLeaderIsDiscarded(t *testing.T) {
	_, nodes := startDrivers(t, 16<<10)
	from, to := owned(t, nodes...)[0], nodes[0]
	if to == from {
		to = nodes[1]
	}
	g := ring.ShardID(0).Group()

	var term uint64
	noErr(t, from.d.on(t.Context(), func() error {
		term = from.d.groups[g].g.Term()
		return nil
	}))
	msg, err := proto.Marshal(snapshotMessage(term, 1000))
	noErr(t, err)
	begin := append(chunkHead(g, 1, 0, chunkBegin), msg...)
	noErr(t, to.d.ReceiveChunk(from.id, begin))

	handOver(t, nodes, g, to.id)
	deadline := time.Now().Add(20 * time.Second)
	for to.d.Stats().Receiving > 0 {
		if time.Now().After(deadline) {
			t.Fatal("the node keeps the partial snapshot of an earlier term")
		}
		time.Sleep(time.Millisecond)
	}

	if err := to.d.ReceiveChunk(from.id, begin); err != nil {
		t.Errorf("the group's next snapshot cannot begin: %v", err)
	}
}

func snapshotMessage(term, index uint64) *raftpb.Message {
	return &raftpb.Message{
		Type: raftpb.MsgSnap.Enum(),
		Term: &term,
		Snapshot: &raftpb.Snapshot{
			Data:     group.SnapshotData(shard.Fence{}, nil),
			Metadata: &raftpb.SnapshotMetadata{Index: &index, Term: &term},
		},
	}
}

func TestOnlyUselessSnapshotsAreObsolete(t *testing.T) {
	in := &incoming{msg: snapshotMessage(3, 100)}
	for _, c := range []struct {
		name          string
		term, applied uint64
		idle          time.Duration
		want          bool
	}{
		{"needed", 3, 99, 0, false},
		{"needed, at a low rate", 3, 99, time.Hour, false},
		{"from a leader that is not known yet", 2, 99, time.Hour, false},
		{"from a deposed leader", 4, 99, 0, true},
		{"overtaken, but still arriving", 3, 100, time.Second, false},
		{"overtaken, and no longer sent", 3, 100, incomingIdle + time.Second, true},
	} {
		if got := in.isObsolete(c.term, c.applied, c.idle); got != c.want {
			t.Errorf("%s: isObsolete = %t, want %t", c.name, got, c.want)
		}
	}
}
