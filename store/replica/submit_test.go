package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// TestAcceptedBatchIsNeverDropped fills the queue of a shard whose disk is slow, and submits more
// in the middle of the driver's round. The lease may refuse a batch. But if it has accepted one,
// the batch must be stored by the time that its number is acknowledged.
func TestAcceptedBatchIsNeverDropped(t *testing.T) {
	slowtest.Only(t)
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	l, large := r.m.lease, make([]byte, 2<<20)
	var accepted []string
	commit := func(value []byte) bool {
		key := fmt.Sprint("batch ", len(accepted)+1)
		_, err := l.Commit([]shard.Write{{Key: []byte(key), Value: value}})
		if errors.Is(err, shard.ErrBusy) {
			return false
		}
		noErr(t, err)
		accepted = append(accepted, key)
		return true
	}
	for commit(large) {
	}
	for _, s := range r.d.inbox.drain(work{}).submissions {
		r.d.submit(s)
	}
	for commit(large) {
	}
	if size := len(accepted) * len(large); size > r.d.cfg.Limits.Queue {
		t.Errorf("the lease has accepted %d bytes, beyond its limit", size)
	}
	r.d.process()
	r.run()
	commit([]byte("small"))
	r.run()
	acknowledged := r.owner.applied[tenure{l.shard, l.token}]
	if acknowledged != uint64(len(accepted)) {
		t.Errorf("%d of %d batches are acknowledged", acknowledged, len(accepted))
	}
	for _, key := range accepted[:acknowledged] {
		if _, ok, err := l.Get([]byte(key)); !ok || err != nil {
			t.Errorf("%s was acknowledged and is lost: %v", key, err)
		}
	}
}

// TestCallsSeeEarlierBatches checks that a request such as HandOver does not overtake a batch that
// was submitted before it. The hand-over would end the token, and the batch would be dropped.
func TestCallsSeeEarlierBatches(t *testing.T) {
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	_, err := r.m.lease.Commit([]shard.Write{set("a", 1)})
	noErr(t, err)
	queued := 0
	r.d.inbox.call(func() { queued = r.m.g.Waiting() })
	r.run()
	if queued == 0 {
		t.Error("the request ran before the group had the batch")
	}
}

// TestTicksSince checks that the jitter of a timer loses no tick.
func TestTicksSince(t *testing.T) {
	d, tick := &Driver{cfg: DriverConfig{Timing: group.LANTiming}}, group.LANTiming.Tick
	for passed, want := range map[time.Duration]int{
		tick - time.Microsecond: 1, tick + time.Microsecond: 1,
		2*tick - time.Microsecond: 2, 2*tick + time.Microsecond: 2, time.Minute: 2,
	} {
		var last time.Time
		if got := d.ticksSince(&last, last.Add(passed)); got != want {
			t.Errorf("after %v: %d ticks, want %d", passed, got, want)
		}
	}
}

// largestFrame is a network that records the size of the largest frame.
type largestFrame struct {
	Network
	size int
}

func (l *largestFrame) SendRaft(_ ring.NodeID, b []byte) { l.size = max(l.size, len(b)) }

func TestLargeEntryFitsItsFrame(t *testing.T) {
	r, net := newOwnerRig(t, vfs.NewCrashableMem(), nil), new(largestFrame)
	r.d.cfg.Network = net
	one := uint64(1)
	for _, n := range []int{FrameBytes / 2, shard.MaxBatchBytes} {
		r.m.addToFrame(3, &raftpb.Message{Type: raftpb.MsgApp.Enum(), Term: &one,
			Entries: []*raftpb.Entry{{Index: &one, Term: &one, Data: make([]byte, n)}}})
	}
	if net.size < shard.MaxBatchBytes || net.size > transport.MaxRaftBody {
		t.Errorf("the largest frame has %d bytes", net.size)
	}
}
