package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/replica/internal/pace"
	"github.com/ringfence/ringfence/store/shard"
)

// A snapshot is sent in chunks, and each is acknowledged before the next is sent. A chunk is
// version ‖ uvarint(group) ‖ uvarint(transfer) ‖ uvarint(number) ‖ kind ‖ body. Chunk 0 (begin) has
// Raft's MsgSnap with the fence and no data. Data chunks have uvarint(len) ‖ key ‖ uvarint(len) ‖
// value, repeated. The last chunk (end) is empty. The receiver loads the data beside its current
// state, so both sides need little memory. On a slow link, the front of a data chunk's body goes
// ahead in parts.
//
// The MsgSnap has the estimated size of the data in RejectHint, which Raft does not read in such a
// message.
const (
	chunkVersion = 1

	chunkBegin byte = 1
	chunkData  byte = 2
	chunkEnd   byte = 3
	chunkPart  byte = 4

	// ChunkBytes is the usual size of a chunk. A single key with its value may make it larger.
	ChunkBytes = pace.MaxChunk
	// ChunkMost is the size of the largest chunk: one key, with the largest value that a batch may
	// have.
	ChunkMost = shard.MaxBatchBytes + 2 + 5*binary.MaxVarintLen64
	// incomingMax is how many snapshots a node receives at once. When a new one begins, the node
	// aborts those that have had no chunk for incomingIdle.
	incomingMax  = 4
	incomingIdle = 30 * time.Second
)

// incoming is a snapshot that is being received.
type incoming struct {
	from   ring.NodeID
	id     uint64
	number uint64 // of the next chunk
	msg    *raftpb.Message
	in     *store.Install
	last   time.Time
	parts  []byte // the front of the next data chunk
	swept  bool   // sweepTransfers is discarding it
}

// addData loads the data of a chunk after the first.
func (in *incoming) addData(c chunk) error {
	switch {
	case len(in.parts)+len(c.body) > ChunkMost:
		return errors.New("replica: a snapshot chunk is too large")
	case c.kind == chunkEnd && len(in.parts) > 0:
		return errors.New("replica: a snapshot ends within a chunk")
	case c.kind == chunkEnd:
		return nil
	case c.kind == chunkPart:
		in.parts = append(in.parts, c.body...)
		return nil
	case len(in.parts) > 0:
		c.body = append(in.parts, c.body...)
		in.parts = c.body[:0]
	}
	return addChunk(in.in, c.body)
}

// transfers has the snapshots that are being received, by group.
type transfers struct {
	// seq is not guarded by mu. ReceiveChunk holds mu while it writes a chunk, and the driver's
	// goroutine must not wait for the disk.
	seq    atomic.Uint64
	mu     sync.Mutex
	groups map[ring.GroupID]*incoming
	// whole counts the snapshots that are received, and neither stored nor aborted. Each of them
	// still counts against incomingMax. It is atomic because the driver's goroutine changes it too.
	whole atomic.Int32

	gotChunk atomic.Bool // since the last heartbeat
}

// places returns how many snapshots count against incomingMax.
func (t *transfers) places() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.groups) + int(t.whole.Load())
}

// abandon discards the incomplete snapshot of a group, if there is one.
func (t *transfers) abandon(g ring.GroupID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.groups[g]
	if in == nil {
		return nil
	}
	delete(t.groups, g)
	return in.in.Abort()
}

// ErrBusy means that a node is already receiving as many snapshots as it may. The sender waits, and
// sends the first chunk again.
var ErrBusy = errors.New(
	"replica: as many snapshots are being received as may be at once; try again later")

func (t *transfers) next() uint64 { return t.seq.Add(1) }

// ReceiveChunk receives one chunk of a snapshot from a node. It may write to disk. After an error,
// the sender must start again. Safe from any goroutine.
func (d *Driver) ReceiveChunk(from ring.NodeID, b []byte) error {
	c, err := decodeChunk(b)
	if err != nil {
		return err
	}
	d.transfers.gotChunk.Store(true)
	d.transfers.mu.Lock()
	defer d.transfers.mu.Unlock()
	if c.kind == chunkBegin {
		return d.begin(from, c)
	}
	in := d.transfers.groups[c.group]
	if in == nil || in.from != from || in.id != c.id || in.number != c.number {
		return fmt.Errorf("replica: chunk %d of a snapshot of %s is not the one expected",
			c.number, c.group)
	}
	in.number++
	in.last = time.Now()
	if err := in.addData(c); err != nil {
		delete(d.transfers.groups, c.group)
		return errors.Join(err, in.in.Abort())
	}
	if c.kind != chunkEnd {
		return nil
	}
	delete(d.transfers.groups, c.group)
	d.transfers.whole.Add(1)
	d.inbox.call(func() { d.received(from, c.group, in) })
	return nil
}

type chunk struct {
	group      ring.GroupID
	id, number uint64
	kind       byte
	body       []byte
}

func decodeChunk(b []byte) (c chunk, err error) {
	if len(b) == 0 || b[0] != chunkVersion {
		return c, errors.New("replica: a snapshot chunk of an unknown version")
	}
	b = b[1:]
	var v [3]uint64
	for i := range v {
		n := 0
		if v[i], n = binary.Uvarint(b); n <= 0 {
			return c, errors.New("replica: a snapshot chunk ends too soon")
		}
		b = b[n:]
	}
	if len(b) == 0 || v[0] > 1<<31 || b[0] < chunkBegin || b[0] > chunkPart {
		return c, errors.New("replica: a snapshot chunk of an unknown kind")
	}
	return chunk{ring.GroupID(v[0]), v[1], v[2], b[0], b[1:]}, nil
}

// begin starts to receive a snapshot. The caller must hold d.transfers.mu.
func (d *Driver) begin(from ring.NodeID, c chunk) error {
	msg := new(raftpb.Message)
	if err := proto.Unmarshal(c.body, msg); err != nil {
		return fmt.Errorf("replica: a snapshot's message: %w", err)
	}
	if msg.GetType() != raftpb.MsgSnap || raft.IsEmptySnap(msg.GetSnapshot()) ||
		len(msg.GetEntries()) > 0 || len(msg.GetResponses()) > 0 {
		return errors.New("replica: a snapshot does not begin with a snapshot message")
	}
	if _, err := group.SnapshotFence(msg.GetSnapshot()); err != nil {
		return err
	}
	t := &d.transfers
	for g, in := range t.groups {
		if g == c.group || time.Since(in.last) > incomingIdle {
			delete(t.groups, g)
			if err := in.in.Abort(); err != nil {
				return err
			}
		}
	}
	if len(t.groups)+int(t.whole.Load()) >= incomingMax {
		return ErrBusy
	}
	in, err := d.cfg.Engine.AdmitInstall(c.group, msg.GetRejectHint())
	if err != nil {
		return err
	}
	t.groups[c.group] = &incoming{
		from:   from,
		id:     c.id,
		number: 1,
		msg:    msg,
		in:     in,
		last:   time.Now(),
	}
	return nil
}

func addChunk(in *store.Install, b []byte) error {
	for len(b) > 0 {
		var kv [2][]byte
		for i := range kv {
			size, n := binary.Uvarint(b)
			if n <= 0 || size > uint64(len(b)-n) {
				return errors.New("replica: a snapshot chunk ends within a key or a value")
			}
			kv[i], b = b[n:n+int(size)], b[n+int(size):]
		}
		if err := in.Add(kv[0], kv[1]); err != nil {
			return err
		}
	}
	return nil
}

// received passes a complete snapshot to its group, on the driver's goroutine. Raft may no longer
// need it.
func (d *Driver) received(from ring.NodeID, g ring.GroupID, in *incoming) {
	m := d.groups[g]
	if m == nil || m.halted || in.msg.GetTo() != uint64(m.self) ||
		!m.speaks(ring.ReplicaID(in.msg.GetFrom()), from) || m.install != nil {
		d.abort(in.in)
		return
	}
	if hasDiverged(m.g.Fence(), in.msg) {
		m.halt(errDiverged)
		d.abort(in.in)
		return
	}

	m.install, m.installIndex = in.in, in.msg.GetSnapshot().GetMetadata().GetIndex()
	m.receive(from, func() { m.g.Step(d.now(), in.msg) })
}

// claim returns the received data for an Append task, if the task has this snapshot.
func (m *member) claim(msg *raftpb.Message) *store.Install {
	in := m.install
	if s := msg.GetSnapshot(); in == nil || raft.IsEmptySnap(s) ||
		s.GetMetadata().GetIndex() != m.installIndex {
		return nil
	}
	m.install = nil
	return in
}

// dropInstall discards received data that Raft did not claim at once. Raft then has all of it
// already.
func (m *member) dropInstall() {
	if m.install != nil {
		m.d.abort(m.install)
		m.install = nil
	}
}

// abort discards a complete snapshot. It writes to disk, so it uses a goroutine of its own.
func (d *Driver) abort(in *store.Install) {
	go func() {
		defer d.transfers.whole.Add(-1)
		d.removeUnused(in)
	}()
}

func (d *Driver) removeUnused(in *store.Install) {
	if err := in.Abort(); err != nil {
		d.cfg.Logger.Warn("an unused snapshot was not removed; the next start removes it",
			"error", err)
	}
}
