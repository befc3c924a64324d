package replica

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/replica/internal/pace"
	"github.com/ringfence/ringfence/store/replica/pulse"
	"github.com/ringfence/ringfence/store/shard"
)

// linkEnd is a driver without groups or goroutines, and its network. It calls the other end node 2.
type linkEnd struct {
	Network
	t             *testing.T
	d             *Driver
	now           time.Duration
	down, stalled bool // the connection is broken; the disk writes nothing
	main, urgent  [][]byte
	got           []GroupMessage
}

func (e *linkEnd) Paces(ring.NodeID) bool           { return !e.down }
func (e *linkEnd) SendRaft(_ ring.NodeID, b []byte) { e.main = append(e.main, bytes.Clone(b)) }

func (e *linkEnd) SendUrgent(_ ring.NodeID, b []byte) {
	e.urgent = append(e.urgent, bytes.Clone(b))
}

func newLinkEnd(t *testing.T) *linkEnd {
	e := &linkEnd{t: t}
	e.d = NewDriver(DriverConfig{Node: 1, Network: e, Timing: group.LANTiming,
		Now: func() time.Duration { return e.now }})
	return e
}

func (e *linkEnd) send(g ring.GroupID, m *raftpb.Message) {
	e.d.at = e.now
	(&member{d: e.d, id: g}).addToFrame(2, m)
	e.d.flush()
}

func (e *linkEnd) take(frames *[][]byte) {
	for _, b := range *frames {
		_, err := e.d.Receive(2, b)
		noErr(e.t, err)
	}
	*frames = nil
	for _, r := range e.d.inbox.work.received {
		e.got = append(e.got, r.msgs...)
	}
	if !e.stalled {
		e.d.inbox.appended(e.d.disk.pending)
		e.d.disk.pending = nil
	}
	e.d.round(work{}, 0)
}

// exchange delivers the frames of the first connections, until long after the last.
func (e *linkEnd) exchange(other *linkEnd) {
	for range 100 {
		other.take(&e.main)
		e.take(&other.main)
	}
}

func linkMessage(kind raftpb.MessageType, after uint64, sizes ...int) *raftpb.Message {
	one := uint64(1)
	m := &raftpb.Message{Type: &kind, From: &one, To: &one, Term: &one, LogTerm: &one,
		Index: &after}
	for i, n := range sizes {
		m.Entries = append(m.Entries, &raftpb.Entry{Index: new(after + 1 + uint64(i)), Term: &one,
			Data: bytes.Repeat([]byte("1234567"), n/7+1)[:n]})
	}
	return m
}

func (e *linkEnd) expect(want ...*raftpb.Message) {
	e.t.Helper()
	if !slices.EqualFunc(e.got, want, func(g GroupMessage, m *raftpb.Message) bool {
		return sameMessage(g.Message, m)
	}) {
		e.t.Fatalf("the %d messages are not the %d expected", len(e.got), len(want))
	}
}

func TestOnlyItsOwnGroupWaitsForALargeAppend(t *testing.T) {
	a, b := newLinkEnd(t), newLinkEnd(t)
	large := linkMessage(raftpb.MsgApp, 1, shard.MaxBatchBytes)
	next := linkMessage(raftpb.MsgApp, 2, 9)
	beat, quiet := linkMessage(raftpb.MsgHeartbeat, 0), linkMessage(raftpb.MsgApp, 5, 9)
	a.send(1, large)
	a.send(1, next)
	a.send(1, beat)
	a.send(2, quiet)
	b.take(&a.main)
	b.expect(beat, quiet)
	a.exchange(b)
	b.expect(beat, quiet, large, next)
}

func TestRepeatedProbeCrossesTheLinkOnce(t *testing.T) {
	a, b := newLinkEnd(t), newLinkEnd(t)
	probe := linkMessage(raftpb.MsgApp, 1, 1<<19)
	a.send(1, probe)
	a.send(1, probe)
	a.send(1, linkMessage(raftpb.MsgApp, 1, 1<<19, 9))
	a.exchange(b)
	b.expect(probe, linkMessage(raftpb.MsgApp, 2, 9))
}

func TestHeartbeatsAreCopiedWhileTheLinkLagsAndLives(t *testing.T) {
	for lag, copies := range map[time.Duration]int{0: 0, time.Second / 10: 1, time.Second: 0} {
		a, b, beat := newLinkEnd(t), newLinkEnd(t), linkMessage(raftpb.MsgHeartbeat, 0)
		a.send(1, linkMessage(raftpb.MsgApp, 1, 1<<19))
		a.now += lag
		a.send(1, beat)
		a.send(1, linkMessage(raftpb.MsgTimeoutNow, 0))
		b.take(&a.urgent)
		b.expect(slices.Repeat([]*raftpb.Message{beat}, copies)...)
		a.exchange(b)
		if len(b.got) != copies+3 {
			t.Errorf("the first connection has carried %d of 3 messages", len(b.got)-copies)
		}
	}
}

func TestLinkContinuesAfterItsWindowIsLost(t *testing.T) {
	a, b, later := newLinkEnd(t), newLinkEnd(t), linkMessage(raftpb.MsgApp, 2, 1<<19)
	a.send(1, linkMessage(raftpb.MsgApp, 1, 1<<19))
	a.send(1, later)
	a.main, a.now, a.d.at = nil, time.Second, time.Second
	a.d.tickLinks()
	a.exchange(b)
	b.expect(later)
}

func TestBacklogOfASlowDiskWaitsAtTheSender(t *testing.T) {
	a, b := newLinkEnd(t), newLinkEnd(t)
	b.stalled = true
	for i := range uint64(12) {
		a.send(1, linkMessage(raftpb.MsgApp, i, 1<<20))
	}
	a.exchange(b)
	if len(b.got) > 8 || a.d.Stats().Backlog == 0 {
		t.Fatalf("%d MiB wait for the disk", len(b.got))
	}
	b.stalled = false
	a.exchange(b)
	if len(b.got) != 12 || a.d.Stats().Backlog != 0 {
		t.Fatalf("%d of 12 appends have arrived", len(b.got))
	}
}

func TestCalmLinkGainsNoFrame(t *testing.T) {
	a, b := newLinkEnd(t), newLinkEnd(t)
	for i := range uint64(100) {
		a.send(1, linkMessage(raftpb.MsgApp, i, 9000))
		b.take(&a.main)
		b.send(1, linkMessage(raftpb.MsgAppResp, i+1))
		a.take(&b.main)
	}
	if n := a.d.Stats().Frames + b.d.Stats().Frames; n != 200 {
		t.Errorf("%d frames for 200 messages", n)
	}
}

func TestNothingIsQueuedForABrokenLink(t *testing.T) {
	a, m := newLinkEnd(t), linkMessage(raftpb.MsgApp, 1, 1<<19)
	a.send(1, m)
	a.down, a.main = true, nil
	a.send(1, m)
	want, err := appendMessage([]byte{frameVersion}, 1, m)
	if err != nil || len(a.main) != 1 || !bytes.Equal(a.main[0], want) {
		t.Errorf("%d frames, want only the message: %v", len(a.main), err)
	}
}

func piecedFrame(t testing.TB) []byte {
	data, err := appendRaft(nil, linkMessage(raftpb.MsgApp, 1, 20))
	noErr(t, err)
	b := appendPiece([]byte{frameVersion}, pace.Piece{Total: uint64(len(data)), Data: data[:9]})
	b = appendPiece(b, pace.Piece{Offset: 9, Total: uint64(len(data)), Data: data[9:]})
	return appendSignal(appendMark(b, pace.Mark{Position: 5}), signalAck, 7)
}

func TestBadPiecesAndSignalsAreRefused(t *testing.T) {
	for name, item := range map[string][]byte{
		"empty":          appendPiece(nil, pace.Piece{Total: 1}),
		"too large":      appendPiece(nil, pace.Piece{Total: maxAssembled + 1, Data: []byte{1}}),
		"beyond its end": appendPiece(nil, pace.Piece{Offset: 2, Total: 2, Data: []byte{1}}),
		"no message":     appendPiece(nil, pace.Piece{Total: 1, Data: []byte{1}}),
		"unknown signal": appendSignal(nil, signalAck+1, 1),
		"bad position":   appendSignal(nil, signalAck, -1),
	} {
		if _, err := decodeFrame(nil, append(piecedFrame(t), item...)); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestLargeBatchPassesASlowGroupOnlyOnFreeLinks(t *testing.T) {
	d := newLinkEnd(t).d
	demands := [][2]int64{{0, 0}, {1 << 30, 0}, {1 << 30, 1 << 30}}
	var turns []<-chan struct{}
	for g := range demands {
		l := &lease{d: d, group: &member{id: ring.GroupID(g)}}
		turn, _ := l.RequestTurn(shard.LargeBatchBytes)
		turns = append(turns, turn)
	}
	d.large.grantInOrder(func(m *member) (_, _ int64) { return demands[m.id][0], demands[m.id][1] })
	select {
	case <-turns[2]:
	default:
		t.Error("the batch with free links waits")
	}
	if n := d.large.waiting.Len(); n != 2 {
		t.Errorf("%d batches wait, want 2", n)
	}
}

func TestSnapshotThatFillsTheLinksIsNoSickness(t *testing.T) {
	chunk := []byte{chunkVersion, 1, 1, 1, chunkData}
	for name, transfer := range map[string]func(*Driver){
		"idle":      func(*Driver) {},
		"sending":   func(d *Driver) { d.stats.sending.Store(1) },
		"receiving": func(d *Driver) { _ = d.ReceiveChunk(2, chunk) },
	} {
		d, peers := newLinkEnd(t).d, []ring.NodeID{2, 3}
		d.pulse.monitor.SetPeers(peers)
		for now := time.Second; now < 10*time.Second; now += time.Second / 10 {
			for _, id := range peers {
				d.pulse.monitor.Receive(now, id, pulse.Pulse{Answer: true,
					Sent: now - time.Second/4, Vitals: pulse.Vitals{Trip: time.Millisecond}})
			}
			transfer(d)
			d.pulse.beat(now)
		}
		if sick := d.IsSick(1); sick != (name == "idle") {
			t.Errorf("%s: sick is %v", name, sick)
		}
	}
}

// The connection reuses a frame's memory, so only a message that was joined may keep its bytes.
func TestOnlyAnOwnedMessageSharesItsBytes(t *testing.T) {
	want := linkMessage(raftpb.MsgApp, 1, 100)
	for _, owned := range []bool{false, true} {
		b, err := appendRaft(nil, want)
		noErr(t, err)
		got, _, err := decodeMessage(b, owned)
		if err != nil || !sameMessage(got, want) {
			t.Fatal(got, err)
		}
		for i := range b {
			b[i]++
		}
		if sameMessage(got, want) == owned {
			t.Errorf("owned: %v, but shared: %v", owned, !owned)
		}
	}
}

// queueingEnd counts the frames that may wait for another goroutine.
type queueingEnd struct {
	*linkEnd
	queued int
}

func (e *queueingEnd) QueueRaft(to ring.NodeID, b []byte) { e.queued++; e.SendRaft(to, b) }

func TestOnlyFramesWithoutHeartbeatsAreQueued(t *testing.T) {
	e := &queueingEnd{linkEnd: newLinkEnd(t)}
	e.d.cfg.Network = e
	for i, kind := range []raftpb.MessageType{raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgAppResp} {
		e.send(1, linkMessage(kind, 1))
		if want := []int{1, 1, 2}[i]; e.queued != want || len(e.main) != i+1 {
			t.Errorf("after %v, %d of %d frames are queued, want %d", kind, e.queued, len(e.main), want)
		}
	}
}
