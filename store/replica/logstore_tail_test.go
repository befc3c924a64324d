package replica

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
)

func TestLargeEntriesStayInMemoryUntilTheyAreApplied(t *testing.T) {
	e := openEngine(t, vfs.NewMem())
	l, err := CreateLog(e, 1, 1, []ring.ReplicaID{1})
	noErr(t, err)
	l.noteApplied(bootIndex)
	data, last := make([]byte, 1<<20), uint64(bootIndex)
	add := func(n int) {
		for range n {
			last++
			stageAndCommit(t, l, e, nil, []*raftpb.Entry{logEntry(last, 1, data)})
		}
	}
	add(4)
	if len(l.tail) != 4 {
		t.Errorf("%d of 4 entries are in memory", len(l.tail))
	}
	add(unappliedBytes >> 20)
	if l.tailSize > unappliedBytes {
		t.Errorf("%d bytes are in memory", l.tailSize)
	}
	l.noteApplied(last - 2)
	if len(l.tail) != 2 {
		t.Errorf("%d entries are in memory, and 2 are not applied", len(l.tail))
	}
}
