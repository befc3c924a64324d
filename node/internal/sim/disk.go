package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"sort"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// disk is a node's store: an ordered log of operations that all its groups share. A crash keeps
// what is synced and a prefix of the rest, like an engine with one write-ahead log.
type disk struct {
	base []*image // synced state, by group; nil where the node has no replica
	cur  []*image // state with all written operations
	tail []diskOp // operations between the two
	done uint64   // number of operations synced so far

	inLog, inFile uint64  // number of the newest watermark in the log and in its file
	before        []saved // synced states at the newest watermarks, in order

	damage *damage // nil if it is intact

	lived []bool // by group: the replica existed when the process started
}

func newDisk(groups int) *disk {
	return &disk{base: make([]*image, groups), cur: make([]*image, groups),
		lived: make([]bool, groups)}
}

// opened records which replicas a starting process finds.
func (d *disk) opened() {
	for g, m := range d.cur {
		d.lived[g] = m != nil
	}
}

// old reports whether the replica existed before this process started.
func (d *disk) old(group int) bool { return d.lived[group] }

// diskOp is one atomic write. Exactly one of msg, task and truncate is set.
type diskOp struct {
	group int
	// its replica; the operation is void if another one has taken the place
	rid      uint64
	msg      *raftpb.Message // Raft's MsgStorageAppend
	task     *group.ApplyTask
	truncate uint64
	// for a task: write without the fence, or only the fence. Only a mutant splits them.
	noFence  bool
	onlyFnce bool
}

func (d *disk) write(op diskOp) (pos uint64) {
	d.cur[op.group].do(&op)
	op.rid = d.cur[op.group].rid
	d.tail = append(d.tail, op)
	return d.done + uint64(len(d.tail))
}

func (d *disk) end() uint64 { return d.done + uint64(len(d.tail)) }

// sync makes the operations up to pos durable.
func (d *disk) sync(pos uint64) {
	if pos <= d.done {
		return
	}
	n := int(pos - d.done)
	for i := range d.tail[:n] {
		if m := d.base[d.tail[i].group]; m != nil && m.rid == d.tail[i].rid {
			m.do(&d.tail[i])
		}
	}
	d.tail = append(d.tail[:0], d.tail[n:]...)
	d.done = pos
}

// crash loses a suffix of the operations that were not synced.
func (d *disk) crash(rng *rand.Rand) (lost int) {
	keep := rng.IntN(len(d.tail) + 1)
	lost = len(d.tail) - keep
	d.sync(d.done + uint64(keep))
	clear(d.tail)
	d.tail = d.tail[:0]
	for i, b := range d.base {
		if b != nil {
			d.cur[i] = b.clone()
		}
	}
	return lost
}

// copied returns a copy of the directory, as a crash would leave it.
func (d *disk) copied() *disk {
	c := newDisk(len(d.cur))
	c.inLog, c.inFile = d.inLog, d.inFile
	for g, m := range d.base {
		if m != nil {
			c.base[g], c.cur[g] = m.clone(), m.clone()
		}
	}
	return c
}

// place durably stores a replica, or removes it if m is nil.
func (d *disk) place(group int, m *image) {
	d.cur[group], d.base[group] = m, nil
	d.lived[group] = false
	if m != nil {
		d.base[group] = m.clone()
	}
}

// image is one replica as its store has it: log, hard state and state. It is the group's
// raft.Storage.
type image struct {
	rid uint64 // the replica's ID
	// found behind its own watermark: it may have forgotten entries and votes, so it halts
	regressed bool

	term, vote, commit uint64
	trunc, truncTerm   uint64 // the log begins after this entry
	ents               []*raftpb.Entry
	conf               *raftpb.ConfState

	applied uint64
	fence   shard.Fence
	kv      map[string]string
	sum     uint64 // checksum of kv, independent of the order

	snap  *raftpb.Snapshot // snapshot at applied, made on demand
	asked func()           // called before that; may be nil
}

// newImage returns a replica with the synthetic snapshot that all first replicas of a group share.
func newImage(rid uint64, voters []uint64) *image {
	return &image{rid: rid, term: 1, commit: 1, trunc: 1, truncTerm: 1, applied: 1,
		kv:   map[string]string{},
		conf: &raftpb.ConfState{Voters: voters}}
}

// emptyImage returns a replica without any state.
func emptyImage(rid uint64) *image {
	return &image{rid: rid, kv: map[string]string{}, conf: &raftpb.ConfState{}}
}

func (m *image) clone() *image {
	c := *m
	c.ents = append([]*raftpb.Entry(nil), m.ents...)
	c.kv = maps.Clone(m.kv)
	c.snap, c.asked = nil, nil
	return &c
}

func (m *image) do(op *diskOp) {
	switch {
	case op.msg != nil:
		m.append(op.msg)
	case op.task != nil:
		m.apply(op)
	default:
		m.truncateTo(op.truncate)
	}
}

func (m *image) append(msg *raftpb.Message) {
	if s := msg.GetSnapshot(); !raft.IsEmptySnap(s) {
		m.install(s)
	}
	if msg.GetTerm() != 0 && (!mutant.has(commitApart) || msg.GetTerm() != m.term ||
		msg.GetVote() != m.vote) {
		m.term, m.vote, m.commit = msg.GetTerm(), msg.GetVote(), msg.GetCommit()
	}
	ents := msg.GetEntries()
	if len(ents) == 0 {
		return
	}
	first := ents[0].GetIndex()
	if first > m.last()+1 || first <= m.trunc {
		panic(fmt.Sprintf("append at %d to a log of (%d, %d]", first, m.trunc, m.last()))
	}
	if keep := int(first - m.trunc - 1); keep < len(m.ents) {
		// a new array, because Raft may still use the old one
		m.ents = append(m.ents[:keep:keep], ents...)
	} else {
		m.ents = append(m.ents, ents...)
	}
}

func (m *image) install(s *raftpb.Snapshot) {
	fence, payload, err := group.SplitSnapshotData(s.GetData())
	if err != nil {
		panic(err)
	}
	m.trunc, m.truncTerm = s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm()
	m.ents, m.snap = nil, nil
	m.conf = s.GetMetadata().GetConfState()
	m.applied = m.trunc
	m.fence = fence
	m.kv, m.sum = decodeState(payload)
}

func (m *image) apply(op *diskOp) {
	t := op.task
	if !op.noFence {
		m.fence = t.Fence
	}
	m.snap = nil
	if op.onlyFnce {
		return
	}
	for i := range t.Writes {
		m.put(&t.Writes[i])
	}
	if t.Conf != nil {
		m.conf = t.Conf
	}
	m.applied = t.Index
}

func (m *image) put(w *shard.Write) { m.sum += putState(m.kv, w) }

// putState applies a write to a state and returns the change of its checksum.
func putState(kv map[string]string, w *shard.Write) (delta uint64) {
	if w.IsRange() {
		for k, v := range kv {
			if w.Removes([]byte(k)) {
				delta -= pairSum([]byte(k), v)
				delete(kv, k)
			}
		}
		return delta
	}
	if old, ok := kv[string(w.Key)]; ok {
		delta -= pairSum(w.Key, old)
	}
	if w.Delete {
		delete(kv, string(w.Key))
		return delta
	}
	v := string(w.Value)
	kv[string(w.Key)] = v
	return delta + pairSum(w.Key, v)
}

func pairSum(k []byte, v string) uint64 {
	return xxhash.Sum64(k)*0x9e3779b97f4a7c15 ^ xxhash.Sum64String(v)
}

func (m *image) truncateTo(index uint64) {
	if index <= m.trunc || index > m.applied {
		return // a snapshot has replaced the log
	}
	term, _ := m.Term(index)
	m.ents = append([]*raftpb.Entry(nil), m.ents[index-m.trunc:]...)
	m.trunc, m.truncTerm = index, term
}

func (m *image) last() uint64 { return m.trunc + uint64(len(m.ents)) }

// holds reports whether the entry is in this replica's log, or in its state.
func (m *image) holds(index, term uint64) bool {
	if index <= m.trunc {
		return true
	}
	t, err := m.Term(index)
	return err == nil && t == term
}

func (m *image) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	commit := max(m.commit, m.applied) // the state may be newer than the stored commit index
	return &raftpb.HardState{
		Term:   proto.Uint64(m.term),
		Vote:   proto.Uint64(m.vote),
		Commit: proto.Uint64(commit),
	}, m.conf, nil
}

func (m *image) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	if lo <= m.trunc {
		return nil, raft.ErrCompacted
	}
	if hi > m.last()+1 {
		return nil, raft.ErrUnavailable
	}
	from, to := int(lo-m.trunc-1), int(hi-m.trunc-1)
	size := uint64(0)
	for i := from; i < to; i++ {
		size += uint64(len(m.ents[i].GetData())) + 16
		if size > maxSize && i > from {
			to = i
		}
	}
	return m.ents[from:to:to], nil
}

func (m *image) Term(i uint64) (uint64, error) {
	switch {
	case i == m.trunc:
		return m.truncTerm, nil
	case i < m.trunc:
		return 0, raft.ErrCompacted
	case i > m.last():
		return 0, raft.ErrUnavailable
	}
	return m.ents[i-m.trunc-1].GetTerm(), nil
}

func (m *image) LastIndex() (uint64, error)  { return m.last(), nil }
func (m *image) FirstIndex() (uint64, error) { return m.trunc + 1, nil }

func (m *image) Snapshot() (*raftpb.Snapshot, error) {
	if m.asked != nil {
		m.asked()
	}
	if m.snap == nil {
		term, err := m.Term(m.applied)
		if err != nil {
			return nil, err
		}
		m.snap = &raftpb.Snapshot{Data: group.SnapshotData(m.fence, encodeState(m.kv)),
			Metadata: &raftpb.SnapshotMetadata{
				Index:     proto.Uint64(m.applied),
				Term:      proto.Uint64(term),
				ConfState: m.conf,
			}}
	}
	return m.snap, nil
}

// encodeState encodes a state in key order, so that equal states give equal bytes.
func encodeState(kv map[string]string) []byte {
	keys := make([]string, 0, len(kv))
	for k := range kv {
		if mutant.has(snapshotNoDedup) && isReply(k) {
			continue
		}
		keys = append(keys, k)
	}
	sort.Strings(keys)
	var b []byte
	for _, k := range keys {
		b = binary.AppendUvarint(b, uint64(len(k)))
		b = append(b, k...)
		b = binary.AppendUvarint(b, uint64(len(kv[k])))
		b = append(b, kv[k]...)
	}
	return b
}

// isReply reports whether a key holds a remembered reply.
func isReply(key string) bool {
	id := objectID(0)
	p := string(shard.MetaKey(id.Class, id.Key, shard.MetaReply))
	return len(key) == len(p)+8 && key[len(p)-1] == shard.MetaReply
}

func decodeState(b []byte) (kv map[string]string, sum uint64) {
	kv = map[string]string{}
	r := bytes.NewReader(b)
	next := func() []byte {
		n, err := binary.ReadUvarint(r)
		if err != nil || n > uint64(r.Len()) {
			panic("damaged snapshot")
		}
		v := make([]byte, n)
		_, _ = r.Read(v) // the reader has that many bytes
		return v
	}
	for r.Len() > 0 {
		w := shard.Write{Key: next()}
		w.Value = next()
		sum += putState(kv, &w)
	}
	return kv, sum
}
