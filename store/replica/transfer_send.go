package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/replica/internal/catchup"
	"github.com/ringfence/ringfence/store/replica/internal/pace"
)

// offerSnapshot implements raft.Storage.Snapshot with a placeholder at the beginning of the log,
// which never leaves this node. The state is frozen only when the snapshot's turn has come, so a
// waiting snapshot holds neither old values nor the log. Raft accepts a later snapshot than it has
// requested: see tracker.Progress.PendingSnapshot.
func (m *member) offerSnapshot() (*raftpb.Snapshot, error) {
	index := m.log.truncated()
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: &index}}, nil
}

// sendSnapshot passes a MsgSnap to the network. If this replica loses leadership, it stops sending,
// because the new leader sends its own snapshot.
func (m *member) sendSnapshot(to ring.NodeID, msg *raftpb.Message) {
	id, offered := ring.ReplicaID(msg.GetTo()), msg.GetSnapshot().GetMetadata().GetIndex()
	if old := m.findReceiver(id); old != nil {
		if old.delivered && old.offered < offered {
			// The receiver's answer is late or lost, and Raft cannot probe it at the old
			// placeholder, which is truncated. It can at the new one.
			old.offered = offered
			m.g.ReportSnapshot(id, true)
			return
		}
		m.dropReceiver(old, errNotNeeded)
	}
	r := &receiver{replica: id, node: to, offered: offered, keepAfter: keepNothing, since: m.d.at}
	r.src = &SnapshotSource{m: m, to: r, msg: msg, id: m.d.transfers.next(),
		voter: slices.Contains(m.g.Voters(), uint64(id))}
	r.src.ctx, r.src.cancel = context.WithCancelCause(context.Background())
	m.receivers = append(m.receivers, r)
	m.d.stats.sending.Add(1)
	m.d.cfg.Logger.Info("sending a snapshot", "group", m.id, "to", to)
	m.d.cfg.Network.SendSnapshot(to, r.src, func(err error) {
		m.d.stats.sending.Add(-1)
		m.d.inbox.call(func() { m.finishSend(r, err) })
	})
}

func (m *member) finishSend(r *receiver, err error) {
	if err == nil {
		m.d.stats.sent.Add(1)
	} else {
		m.d.stats.unsent.Add(1)
	}
	switch {
	case m.findReceiver(r.replica) != r: // a report would count for a later snapshot
	case err != nil:
		m.giveUp(r, err)
	default:
		r.delivered = true
		m.guard(func() { m.g.ReportSnapshot(r.replica, true) })
	}
	m.d.enqueue(m)
}

// freezeState returns the state as stored now, and its description for Raft. The log has what was
// applied since.
func (m *member) freezeState() (*FrozenState, *raftpb.Snapshot, error) {
	f, err := m.state.Freeze()
	if err != nil {
		return nil, nil, err
	}
	term, err := m.log.Term(f.Index)
	if f.Index < m.compactTo || !proto.Equal(f.Conf, m.g.Conf()) {
		// There are two cases. The appender may be about to store more, and truncate the log beyond
		// this state. Or the newest configuration may be decided and not stored yet. A snapshot
		// without it may not name its receiver, which would then ignore it.
		err = raft.ErrSnapshotTemporarilyUnavailable
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, &raftpb.Snapshot{
		Data:     group.SnapshotData(f.Fence, m.historyPayload(f.Index)),
		Metadata: &raftpb.SnapshotMetadata{Index: new(f.Index), Term: &term, ConfState: f.Conf},
	}, nil
}

// SnapshotSource returns a snapshot in chunks, for Network.SendSnapshot. One goroutine uses it and
// closes it. It holds no state before the first call of Next.
type SnapshotSource struct {
	m        *member
	to       *receiver
	id       uint64
	voter    bool
	ctx      context.Context
	cancel   context.CancelCauseFunc // for the driver's goroutine only: see freeze
	progress atomic.Int64            // bytes since the driver last took the count

	msg   *raftpb.Message
	state *FrozenState
	sized time.Time // when msg got its size

	sizes  pace.Chunks
	number uint64 // of the next chunk
	after  []byte // the last key that was read
	buf    []byte
	unsent []byte // the end of buf
	ended  bool
}

// Context ends when the snapshot is no longer needed. Its cause is the reason.
func (s *SnapshotSource) Context() context.Context { return s.ctx }

// IsForVoter reports whether the receiver has a vote in its group.
func (s *SnapshotSource) IsForVoter() bool { return s.voter }

// Next returns the next chunk, or nil after the last one. The caller owns it.
func (s *SnapshotSource) Next() ([]byte, error) {
	if err := context.Cause(s.ctx); err != nil || s.ended {
		return nil, err
	}
	b := []byte{chunkVersion}
	for _, v := range [...]uint64{uint64(s.m.id), s.id, s.number} {
		b = binary.AppendUvarint(b, v)
	}
	if s.number++; s.number == 1 {
		if err := s.awaitState(); err != nil {
			return nil, s.restIfUnreadable(err)
		}
		s.announceSize()
		s.announceTenures()
		return proto.MarshalOptions{}.MarshalAppend(append(b, chunkBegin), s.msg)
	}
	if len(s.unsent) == 0 {
		if err := s.readKeys(); err != nil {
			return nil, s.restIfUnreadable(err)
		}
	}
	kind, n, size := chunkData, len(s.unsent), s.sizes.Size()
	if parts := (n + size/2) / size; parts > 1 {
		kind, n = chunkPart, n/parts
	} else if n == 0 {
		kind, s.ended = chunkEnd, true
	}
	b, s.unsent = append(append(b, kind), s.unsent[:n]...), s.unsent[n:]
	s.progress.Add(int64(n))
	return b, nil
}

// sizeLifetime is how long a postponed snapshot keeps the estimate of its size.
const sizeLifetime = 15 * time.Second

// announceSize lets a receiver without room refuse the snapshot before its data is sent.
func (s *SnapshotSource) announceSize() {
	if time.Since(s.sized) < sizeLifetime {
		return
	}
	if size, err := s.state.EstimateSize(); err == nil { // readKeys reports a failed read
		s.msg.RejectHint = new(max(size, 1)) // 0 means unknown
		s.sized = time.Now()
	}
}

// awaitState has the driver freeze the state, and retries while that is unfit for a snapshot.
func (s *SnapshotSource) awaitState() error {
	d := s.m.d
	d.measureFreeSpace()
	for {
		if err := d.on(s.ctx, s.freeze); !errors.Is(err, raft.ErrSnapshotTemporarilyUnavailable) {
			return err
		}
		sleep.For(s.ctx, d.cfg.Timing.Tick/4)
	}
}

// freeze runs on the driver's goroutine. Only that goroutine ends the context, so once the check
// has passed, the sender waits for the result and will close the state.
func (s *SnapshotSource) freeze() (err error) {
	m := s.m
	if err := context.Cause(s.ctx); err != nil {
		return err
	}
	if s.state, s.msg.Snapshot, err = m.freezeState(); err != nil {
		if !errors.Is(err, raft.ErrSnapshotTemporarilyUnavailable) && !store.IsUnreadable(err) {
			m.halt(fmt.Errorf("cannot read the state for a snapshot: %w", err))
		}
		return err
	}
	s.to.keepAfter, s.to.judge = s.state.Index, catchup.NewReceiver(m.d.now())
	return nil
}

var errChunkFull = errors.New("chunk is full")

// readKeys fills unsent with the next keys and their values.
func (s *SnapshotSource) readKeys() error {
	b := s.buf[:0]
	err := s.state.Export(s.after, func(key, value []byte) error {
		if len(b)+len(key)+len(value) > ChunkBytes && len(b) > 0 {
			return errChunkFull
		}
		b = binary.AppendUvarint(b, uint64(len(key)))
		b = append(b, key...)
		b = binary.AppendUvarint(b, uint64(len(value)))
		b = append(b, value...)
		s.after = append(s.after[:0], key...)
		return nil
	})
	s.buf, s.unsent = b, b
	if errors.Is(err, errChunkFull) {
		return nil
	}
	return err
}

// Observe takes the time from sending a chunk to its acknowledgement. Later chunks are then small
// enough to leave room on the link.
func (s *SnapshotSource) Observe(bytes int, rtt time.Duration) { s.sizes.Observe(bytes, rtt) }

// Postpone frees the state and the log while a busy receiver makes the snapshot wait. Next then
// begins again.
func (s *SnapshotSource) Postpone() error {
	s.m.d.inbox.call(func() { s.to.keepAfter = keepNothing })
	s.number, s.after, s.ended = 0, nil, false
	return s.Close()
}

// Close frees the frozen state.
func (s *SnapshotSource) Close() error {
	state := s.state
	s.state, s.buf, s.unsent = nil, nil, nil
	if state == nil {
		return nil
	}
	return state.Close()
}
