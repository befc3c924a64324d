package frontend

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store/replica"
)

// Between two owners a shard has none for a moment. Calls that reach the node that is about to
// become the owner, or a replica that knows of no leader, wait there in the order in which they
// came. Their number, their bytes and their time are bounded.
const (
	takeoverWait = 1200 * time.Millisecond // while this node takes the shard over
	leaderWait   = 250 * time.Millisecond  // while it knows of no leader: another node may know one
	waitPause    = 20 * time.Millisecond   // between two checks whether waiting still makes sense
	// A call stops waiting waitSpare before its deadline, so that its caller learns that it did not
	// run, and why. After a timeout the caller would have to assume that the call may have run.
	waitSpare = 100 * time.Millisecond
	waitMax   = 16384    // calls that wait on a node
	waitBytes = 64 << 20 // and the bytes of their arguments
)

// waitQueue holds the calls of one shard.
type waitQueue struct {
	mu      sync.Mutex
	calls   []*delivery
	passing bool        // a goroutine is delivering dequeued calls
	checked bool        // a timer checks the queue
	used    atomic.Bool // calls wait here or are passed on: later calls must not overtake them
}

// waitQueues delivers calls to the host, or keeps them until their shard has an owner.
type waitQueues struct {
	host interface {
		Owns(ring.ShardID) bool
		Deliver(ring.ShardID, *host.Call)
	}
	patience func(ring.ShardID) time.Duration // see Frontend.patience
	shards   [ring.MaxShards]waitQueue
	count    atomic.Int64
	bytes    atomic.Int64
}

// ownerHint returns what this node knows about a shard's owner: from its replica, or else from the
// ring.
func (f *Frontend) ownerHint(s ring.ShardID) replica.Hint {
	h, ok := f.cfg.Owners.Hint(s.Group())
	if r := f.cfg.Owners.Ring(); !ok && r != nil {
		h.Node = r.Owner(s)
	}
	return h
}

// patience returns how long a call may wait for an owner of its shard. It is 0 if the shard is
// served here, or another node is known to serve it: then the host runs or refuses the call at
// once.
func (f *Frontend) patience(s ring.ShardID) time.Duration {
	if f.stopping.Load() || f.cfg.Host.Owns(s) {
		return 0
	}
	switch h, ok := f.cfg.Owners.Hint(s.Group()); {
	case !ok:
		return 0
	case h.Self:
		return takeoverWait
	case h.Node == 0:
		return leaderWait
	}
	return 0
}

// deliver gives a call to its shard, on a lane if there is one. It does not block. Calls reach the
// host in the order in which deliver was called.
func (w *waitQueues) deliver(d *delivery, lane *host.Lane) {
	q := &w.shards[d.shard]
	if !q.used.Load() && w.host.Owns(d.shard) {
		w.pass(d, lane)
		return
	}
	q.mu.Lock()
	patience := w.patience(d.shard)
	if len(q.calls) == 0 && !q.passing && patience == 0 {
		q.mu.Unlock()
		w.pass(d, lane)
		return
	}
	if end := d.event.Deadline; patience > 0 && !end.IsZero() {
		if patience = min(patience, time.Until(end)-waitSpare); patience <= 0 {
			q.mu.Unlock()
			d.refuse("the shard has no owner yet")
			return
		}
	}
	room := memory.Pool(waitBytes, waitBytes/2) // the largest call fits
	if w.count.Load() >= waitMax || w.bytes.Load()+int64(len(d.event.Arg)) > room {
		q.mu.Unlock()
		d.refuse("the shard has no owner yet, and too many calls wait for one")
		return
	}
	w.count.Add(1)
	w.bytes.Add(int64(len(d.event.Arg)))
	d.until = time.Now().Add(patience)
	q.calls = append(q.calls, d)
	q.used.Store(true)
	check := !q.checked
	q.checked = true
	q.mu.Unlock()
	if check {
		time.AfterFunc(waitPause, func() { w.check(d.shard) })
	}
}

func (w *waitQueues) pass(d *delivery, lane *host.Lane) {
	if lane != nil {
		lane.Deliver(d.shard, &d.event)
		return
	}
	w.host.Deliver(d.shard, &d.event)
}

// check calls empty every waitPause while calls wait.
func (w *waitQueues) check(s ring.ShardID) {
	w.empty(s)
	q := &w.shards[s]
	q.mu.Lock()
	q.checked = len(q.calls) > 0
	again := q.checked
	q.mu.Unlock()
	if again {
		time.AfterFunc(waitPause, func() { w.check(s) })
	}
}

// empty delivers the calls that need not wait any more, and refuses those that have waited for too
// long.
//
// The lock is released during delivery. A reply may make the client send its next call to this same
// queue, which would deadlock. Calls that arrive meanwhile are queued for the next round, so they
// overtake nothing.
func (w *waitQueues) empty(s ring.ShardID) {
	q := &w.shards[s]
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.passing {
		return // the delivering goroutine checks the queue again before it returns
	}
	for {
		now, over := time.Now(), w.patience(s) == 0
		var ready []*delivery
		q.calls = slices.DeleteFunc(q.calls, func(d *delivery) bool {
			due := over || now.After(d.until) // a later call may have an earlier deadline
			if due {
				ready = append(ready, d)
			}
			return due
		})
		if len(ready) == 0 {
			break
		}
		q.passing = true
		q.mu.Unlock()
		for _, d := range ready {
			w.release(d, over)
		}
		q.mu.Lock()
		q.passing = false
	}
	if len(q.calls) == 0 {
		q.calls = nil
		q.used.Store(false)
	}
}

// release ends the wait of one call. over means that its shard is served, here or elsewhere.
func (w *waitQueues) release(d *delivery, over bool) {
	w.count.Add(-1)
	w.bytes.Add(-int64(len(d.event.Arg)))
	switch {
	case d.streams.isRefused(d):
		d.refuse("an earlier call of the same reference did not run")
	case over:
		w.pass(d, nil)
	default:
		d.refuse("the shard has no owner yet")
	}
}

func (d *delivery) refuse(why string) { d.failWithHint(notOwner(d.event.Object, why)) }
