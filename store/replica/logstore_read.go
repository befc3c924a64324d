package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/store"
)

// InitialState implements raft.Storage. It returns the applied configuration, and a commit index
// that is not below the applied one.
func (l *LogStore) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	v, ok, err := l.e.GroupRecord(l.g, store.RecordConf)
	conf, err := decodeConf(l.g, v, ok, err)
	if err != nil {
		return nil, nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return newHardState(l.hs.GetTerm(), l.hs.GetVote(), l.hs.GetCommit()), conf, nil
}

// FirstIndex implements raft.Storage.
func (l *LogStore) FirstIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.idx.first(), nil
}

// LastIndex implements raft.Storage.
func (l *LogStore) LastIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.idx.last(), nil
}

// Term implements raft.Storage. It never reads the disk.
func (l *LogStore) Term(i uint64) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.idx.term(i)
}

// Snapshot implements raft.Storage.
func (l *LogStore) Snapshot() (*raftpb.Snapshot, error) {
	if l.snapshot == nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return l.snapshot()
}

// Entries implements raft.Storage. The caller must not modify the entries. Those that are no longer
// in memory are read from disk. If a read fails, Raft panics with the error: see member.suspend. If
// the log has holes, the process ends.
func (l *LogStore) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	out, err := l.entries(lo, hi, maxSize)
	if err != nil && !errors.Is(err, raft.ErrCompacted) && !errors.Is(err, raft.ErrUnavailable) &&
		!errors.Is(err, store.ErrClosed) && !store.IsUnreadable(err) {
		l.e.Fatal(err)
	}
	return out, err
}

// entries is Entries for a reader that the removal of the replica does not wait for. It returns
// every error.
func (l *LogStore) entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	l.mu.Lock()
	switch {
	case lo < l.idx.first():
		l.mu.Unlock()
		return nil, raft.ErrCompacted
	case hi > l.idx.last()+1 || lo > hi:
		l.mu.Unlock()
		return nil, raft.ErrUnavailable
	}
	hi = l.idx.fit(lo, hi, maxSize)
	held := l.idx.last() + 1 - uint64(len(l.tail)) // first index in memory
	onDisk := min(max(held, lo), hi)
	out := make([]*raftpb.Entry, hi-lo)
	for i := onDisk; i < hi; i++ {
		out[i-lo] = l.tail[i-held]
	}
	l.mu.Unlock()
	if onDisk == lo {
		return out, nil
	}
	if err := l.readEntries(out[:onDisk-lo], lo); err != nil {
		return nil, err
	}
	return out, nil
}

// readEntries fills out with entries from disk, beginning with index lo.
func (l *LogStore) readEntries(out []*raftpb.Entry, lo uint64) error {
	n := 0
	err := l.e.ScanEntries(l.g, lo, lo+uint64(len(out)), func(index uint64, v []byte) error {
		e, err := decodeEntry(l.g, index, v)
		if err == nil && index != lo+uint64(n) {
			err = fmt.Errorf("%v: log entry %d is missing", l.g, lo+uint64(n))
		}
		if err != nil {
			return err
		}
		out[n] = e
		n++
		return nil
	})
	if err == nil && n == len(out) {
		return nil
	}
	if errors.Is(err, store.ErrClosed) {
		return err
	}
	l.mu.Lock()
	compacted := lo <= l.floor
	l.mu.Unlock()
	if compacted { // compacted during the read
		return raft.ErrCompacted
	}
	if err == nil {
		err = fmt.Errorf("%v: log entry %d is missing", l.g, lo+uint64(n))
	}
	return l.e.Damaged(err)
}
