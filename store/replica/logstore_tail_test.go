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

func TestSmallNodeKeepsNoLargeEntryOfAnIdleGroup(t *testing.T) {
	e := openEngine(t, vfs.NewMem())
	l, err := CreateLog(e, 1, 1, []ring.ReplicaID{1})
	noErr(t, err)
	l.memory.Cgroup = 512 << 20
	l.noteApplied(bootIndex)

	const index, size = bootIndex + 1, 5 << 20
	stageAndCommit(t, l, e, nil, []*raftpb.Entry{logEntry(index, 1, make([]byte, size))})
	if len(l.tail) != 1 {
		t.Error("the entry has left memory before it is applied")
	}

	l.noteApplied(index)
	entries, err := l.Entries(index, index+1, 2*size)
	noErr(t, err)
	if got := len(entries[0].GetData()); l.tailSize != 0 || got != size {
		t.Errorf("%d bytes are in memory, and %d are read", l.tailSize, got)
	}
}
