package replica

import (
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// StateStore is a group's applied state in the node's engine: data, applied index, fence and
// configuration. They always change together. Staged changes become visible when the batch is
// committed. They need no sync: the log is synced first, and is applied again after a crash.
type StateStore struct {
	e      *store.Engine
	g      ring.GroupID
	reader *store.StateReader
	buf    []byte // for the goroutine that stages, as are the fields below
	writes []shard.Write
	later  map[string]struct{}
}

// NewStateStore returns the state of this node's replica of a group.
func NewStateStore(e *store.Engine, g ring.GroupID) *StateStore {
	return &StateStore{e: e, g: g, reader: e.StateReader(g)}
}

// Reader reads the stored data. It is safe for concurrent use, and valid as long as the replica
// exists.
func (s *StateStore) Reader() *store.StateReader { return s.reader }

// StateMeta says which part of the log a state includes.
type StateMeta struct {
	Index uint64
	Fence shard.Fence
	Conf  *raftpb.ConfState // the configuration applied
}

// Load returns the applied index and the fence. The fence is zero if nothing was ever applied.
func (s *StateStore) Load() (applied uint64, fence shard.Fence, err error) {
	m, err := loadMeta(s.g,
		func(r store.GroupRecord) ([]byte, bool, error) { return s.e.GroupRecord(s.g, r) })
	if err != nil {
		return 0, shard.Fence{}, s.e.Damaged(err)
	}
	return m.Index, m.Fence, nil
}

func loadMeta(g ring.GroupID,
	get func(store.GroupRecord) ([]byte, bool, error)) (m StateMeta, err error) {
	v, ok, err := get(store.RecordApplied)
	if m.Index, err = decodeApplied(g, v, ok, err); err != nil {
		return m, err
	}
	v, ok, err = get(store.RecordFence)
	if err == nil && ok {
		m.Fence, err = shard.DecodeFence(v)
	}
	if err != nil {
		return m, fmt.Errorf("%v: %w", g, err)
	}
	v, ok, err = get(store.RecordConf)
	m.Conf, err = decodeConf(g, v, ok, err)
	return m, err
}

func decodeApplied(g ring.GroupID, v []byte, ok bool, err error) (applied uint64, _ error) {
	if err == nil && !ok {
		err = errMissing
	}
	if err == nil {
		err = decodeRecord(g, uint64(store.RecordApplied), v, &applied)
	}
	if err != nil {
		return 0, fmt.Errorf("%v: applied index: %w", g, err)
	}
	return applied, nil
}

func decodeConf(g ring.GroupID, v []byte, ok bool, err error) (*raftpb.ConfState, error) {
	conf := new(raftpb.ConfState)
	if err == nil && !ok {
		err = errMissing
	}
	if err == nil {
		err = proto.Unmarshal(v, conf)
	}
	if err != nil {
		return nil, fmt.Errorf("%v: configuration: %w", g, err)
	}
	return conf, nil
}

// StageApply adds the effects of tasks to b, in order, and reports whether the configuration
// changes. Index, fence, configuration and each key are written once, with their last values. One
// goroutine must stage and commit all tasks, in the order of the log.
func (s *StateStore) StageApply(b *store.Batch, tasks ...*group.ApplyTask) (conf bool, err error) {
	if len(tasks) == 0 {
		return false, nil
	}
	var m StateMeta
	all := s.writes[:0]
	for _, t := range tasks {
		all = append(all, t.Writes...)
		if t.History != nil {
			b.SetHistory(s.g, t.History)
		}
		m.Index, m.Fence = t.Index, t.Fence
		if t.Conf != nil {
			m.Conf = t.Conf
		}
	}
	ws := all
	if len(tasks) > 1 || len(all) <= keepWrites { // a follower has many entries in one task
		ws = s.newest(all)
	}
	b.ApplyWrites(s.g, ws)
	clear(all) // release the entries that they alias
	s.writes = all
	if cap(all) > keepWrites {
		s.writes = nil
	}
	return m.Conf != nil, s.stageMeta(b, m)
}

// keepWrites is the largest number of writes for which memory is kept between batches.
const keepWrites = 1024

// newest drops writes that a later write of the same key replaces. It drops none if there is a
// write of a whole range, which is rare.
func (s *StateStore) newest(ws []shard.Write) []shard.Write {
	if slices.ContainsFunc(ws, isRange) {
		return ws
	}
	if s.later == nil {
		s.later = make(map[string]struct{})
	}
	defer clear(s.later)
	to := len(ws)
	for i := len(ws) - 1; i >= 0; i-- {
		// key aliases the write, which stays valid until the map is cleared.
		key := unsafe.String(unsafe.SliceData(ws[i].Key), len(ws[i].Key))
		if _, ok := s.later[key]; ok {
			continue
		}
		s.later[key] = struct{}{}
		to--
		ws[to] = ws[i]
	}
	return ws[to:]
}

func (s *StateStore) stageMeta(b *store.Batch, m StateMeta) error {
	setApplied(b, s.g, m.Index)
	s.buf = shard.AppendFence(s.buf[:0], m.Fence)
	b.SetRecord(s.g, store.RecordFence, s.buf)
	if m.Conf == nil {
		return nil
	}
	v, err := proto.Marshal(m.Conf)
	b.SetRecord(s.g, store.RecordConf, v)
	return err
}

func setApplied(b *store.Batch, g ring.GroupID, index uint64) {
	var buf [24]byte
	b.SetRecord(g, store.RecordApplied,
		appendRecord(buf[:0], g, uint64(store.RecordApplied), index))
}

// FrozenState is a group's state at one moment. Export returns the data. Close it soon, because
// Pebble keeps old data until then.
type FrozenState struct {
	*store.Frozen
	StateMeta
}

// Freeze returns the present state, from which a snapshot for another replica is made. The log has
// the term of its Index until it is compacted further.
func (s *StateStore) Freeze() (*FrozenState, error) {
	f, err := s.e.Freeze(s.g)
	if err != nil {
		return nil, err
	}
	m, err := loadMeta(s.g, f.Record)
	if err != nil {
		return nil, errors.Join(s.e.Damaged(err), f.Close())
	}
	return &FrozenState{Frozen: f, StateMeta: m}, nil
}

// Install begins to receive a snapshot. Its Add accepts the data in any order. End it with
// StageInstall or with its Abort.
func (s *StateStore) Install() (*store.Install, error) { return s.e.NewInstall(s.g) }

// StageInstall adds to b the writes that make the received data the group's state. It replaces
// data, applied index, fence, configuration and the whole log. The new log begins after m.Index,
// whose entry has the given term. After a crash, and for readers, there is either the whole old
// state or the whole new one.
//
// Stage the hard state that Raft returns with the snapshot, and any entries, after this. Commit b
// with sync. Only the appender calls StageInstall, while no apply of this group is under way.
func (s *StateStore) StageInstall(b *store.Batch, l *LogStore, in *store.Install, m StateMeta,
	term uint64) error {
	if m.Conf == nil || m.Index == 0 || term == 0 {
		return fmt.Errorf("%v: a snapshot at index %d of term %d without a configuration",
			s.g, m.Index, term)
	}
	if err := in.Stage(b); err != nil {
		return err
	}
	if err := s.stageMeta(b, m); err != nil {
		return err
	}
	at := position{m.Index, term}
	l.stageReset(b, at)
	return l.stageCommit(b, at)
}
