package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// When its sender loses leadership, a snapshot is useless. Sending must end at once, and the frozen
// state must be closed.
func TestSendEndsWithLeadership(t *testing.T) {
	w, nodes := startDrivers(t, 16<<10)
	owned(t, nodes...)
	nodes[2].stop(t, w)
	at := owned(t, nodes[:2]...)
	for g, n := range at { // truncate the log beyond everything that the third node may have
		shard := ring.ShardID(g)
		var had uint64
		if err := n.d.on(t.Context(), func() (err error) {
			had, err = n.d.groups[shard.Group()].log.LastIndex()
			return err
		}); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(30 * time.Second); ; {
			n.put(t, g, "a", 300)
			first, _ := truncated(t, n, shard.Group())
			if first > had+1 {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("the log begins at %d, the third node may have %d", first, had)
			}
		}
	}
	w.mu.Lock()
	w.held = make(chan *SnapshotSource, 100)
	w.mu.Unlock()
	startDriver(t, w, nodes[2], 16<<10)
	var src *SnapshotSource
	select {
	case src = <-w.held:
	case <-time.After(20 * time.Second):
		t.Fatal("no snapshot is sent to a node that lacks the log")
	}
	shard, ok := src.m.id.Shard()
	if !ok {
		t.Fatal(src.m.id)
	}
	from, to := nodes[0], nodes[1]
	if at[shard] == nodes[1] {
		from, to = to, from
	}
	if s := from.d.Stats(); s.Sending == 0 || s.Led == 0 {
		t.Errorf("%+v", s)
	}
	unsent := from.d.Stats().Unsent
	handOver(t, nodes[:2], src.m.id, to.id)
	select {
	case <-src.Context().Done():
	case <-time.After(20 * time.Second):
		t.Fatal("the sending goes on after the leadership")
	}
	if _, err := src.Next(); err != errLeadsNoMore && err != errNotNeeded {
		t.Errorf("the next chunk: %v", err)
	}
	for deadline := time.Now().Add(20 * time.Second); from.d.Stats().Unsent == unsent; time.Sleep(
		time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%+v", from.d.Stats())
		}
	}
}

// truncated returns where the log of a group begins and its size. It first truncates the log if
// that is due, because the driver does so too rarely for a test.
func truncated(t *testing.T, n *driverNode, group ring.GroupID) (first uint64, size int) {
	t.Helper()
	for asked, done := false, false; !done; asked = true {
		if err := n.d.on(t.Context(), func() (err error) {
			m := n.d.groups[group]
			if !asked {
				n.d.compact(m)
			}
			done = !m.compacting
			first, err = m.log.FirstIndex()
			size = int(m.log.Bytes())
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	return first, size
}

func beginChunk(g ring.GroupID, id uint64) []byte {
	msg := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), To: new(uint64(1)), From: new(uint64(2)),
		Snapshot: &raftpb.Snapshot{Data: group.SnapshotData(shard.Fence{}, nil),
			Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(9)), Term: new(uint64(3)),
				ConfState: &raftpb.ConfState{Voters: []uint64{1, 2}}}}}
	b, err := proto.Marshal(msg)
	if err != nil {
		panic(err)
	}
	return append(chunkHead(g, id, 0, chunkBegin), b...)
}

func chunkHead(g ring.GroupID, id, number uint64, kind byte) []byte {
	b := []byte{chunkVersion}
	for _, v := range [...]uint64{uint64(g), id, number} {
		b = binary.AppendUvarint(b, v)
	}
	return append(b, kind)
}

// A node receives a limited number of snapshots at once. Each counts until it is stored or given
// up, and the sender of a further one is told to wait.
func TestPlacesOfSnapshots(t *testing.T) {
	e, err := store.Open("data", store.Options{FS: vfs.NewMem(),
		Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	d := NewDriver(DriverConfig{Engine: e, Node: 1, Boot: 1, Timing: group.LANTiming,
		Logger: slog.New(slog.DiscardHandler)})
	for g := range ring.GroupID(incomingMax + 1) {
		if err := e.CreateReplica(g+1, 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	for g := range ring.GroupID(incomingMax) {
		if err := d.ReceiveChunk(2, beginChunk(g+1, 1)); err != nil {
			t.Fatal(err)
		}
	}
	const late = ring.GroupID(incomingMax + 1)
	busy := func(when string) {
		t.Helper()
		if err := d.ReceiveChunk(2, beginChunk(late, 1)); !errors.Is(err, ErrBusy) ||
			d.Stats().Receiving != incomingMax {
			t.Fatalf("%s: %v, %+v", when, err, d.Stats())
		}
	}
	busy("all are being received")
	// A new snapshot for the same group replaces the old one.
	if err := d.ReceiveChunk(2, beginChunk(2, 7)); err != nil {
		t.Fatal(err)
	}
	if err := d.ReceiveChunk(2, chunkHead(1, 1, 1, chunkEnd)); err != nil {
		t.Fatal(err)
	}
	busy("one is whole, and not stored")

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	// It has no such group, so it gives up the snapshot.
	go func() { defer close(ended); _ = d.Run(ctx) }()
	for deadline := time.Now().Add(
		20 * time.Second); d.Stats().Receiving == incomingMax; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%+v", d.Stats())
		}
	}
	if err := d.ReceiveChunk(2, beginChunk(late, 1)); err != nil {
		t.Error(err)
	}
	cancel()
	<-ended
}

// TestSnapshotWaitsForTheConfiguration: there is no snapshot until the newest configuration is
// stored.
func TestSnapshotWaitsForTheConfiguration(t *testing.T) {
	_, nodes := startDrivers(t, 16<<10)
	owner := owned(t, nodes...)[0]
	noErr(t, owner.d.on(t.Context(), func() error {
		m := owner.d.groups[ring.ShardID(0).Group()]
		conf := m.g.Conf()
		defer func() { conf.Learners = nil }()
		conf.Learners = []uint64{9}
		if _, _, err := m.freezeState(); !errors.Is(err, raft.ErrSnapshotTemporarilyUnavailable) {
			return fmt.Errorf("got %w", err)
		}
		return nil
	}))
}

// TestSendingWaitsForNoDisk: the driver's goroutine can number a snapshot to be sent while an
// incoming one is written.
func TestSendingWaitsForNoDisk(t *testing.T) {
	var tr transfers
	tr.mu.Lock() // as ReceiveChunk does while it writes
	defer tr.mu.Unlock()
	done := make(chan uint64, 1)
	go func() { done <- tr.next() }()
	select {
	case n := <-done:
		if n != 1 {
			t.Errorf("the first transfer is number %d", n)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("sending waits for the disk")
	}
}
