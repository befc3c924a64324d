package wranglerapi

import (
	"context"
	"crypto/rand"
	"maps"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

const (
	memberLook = time.Second // between two checks for new nodes
	askTime    = 3 * time.Second
	// Asking for each single record would cost a busy node more than its events do. So a follower
	// pauses after an answer, unless that had manyRecords.
	askPause    = 200 * time.Millisecond
	manyRecords = 500
)

// follower reads the records of a Worker from all nodes.
//
// It asks a node again only when the last answer was taken from items. So a stalled reader holds
// one answer for each node. The nodes then drop records, and the reader is told.
type follower struct {
	sender       ops.Sender
	addr, worker string
	filter       tailFilter
	items        chan []*traceItem
	begun        chan struct{} // closed when each node has been asked once
	noteOnce     sync.Once     // all nodes send the same note
}

func newFollower(s ops.Sender, addr, worker string, f tailFilter) *follower {
	return &follower{sender: s, addr: addr, worker: worker, filter: f,
		items: make(chan []*traceItem), begun: make(chan struct{})}
}

// run returns why it has ended.
func (f *follower) run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	type target struct {
		id   ring.NodeID
		addr string // a node may come back at another one
	}
	following := map[target]context.CancelFunc{}
	for first := true; ctx.Err() == nil; first = false {
		asking, cancel := context.WithTimeout(ctx, askTime)
		r, err := ops.At(f.sender, f.addr).Ring(asking)
		cancel()
		if err != nil && first {
			return err
		}
		if err == nil {
			var asked sync.WaitGroup
			gone := maps.Clone(following)
			for _, m := range r.Members() {
				t := target{m.ID, m.Addr}
				delete(gone, t)
				if following[t] == nil {
					ctx, stop := context.WithCancel(ctx)
					following[t] = stop
					asked.Add(1)
					wg.Go(func() {
						if err := f.followNode(ctx, m, sync.OnceFunc(asked.Done)); err != nil {
							end(err)
						}
					})
				}
			}
			for t, stop := range gone {
				stop()
				delete(following, t)
			}
			if first {
				asked.Wait()
				close(f.begun)
			}
		}
		sleep.For(ctx, memberLook)
	}
	return context.Cause(ctx)
}

// followNode calls asked after each question. It returns nil when ctx ends, or else a refusal.
func (f *follower) followNode(ctx context.Context, m ring.Member, asked func()) error {
	defer asked()
	q := tail.Question{Reader: rand.Text(), Node: m.ID.String(),
		Filter: tail.Filter{Objects: []string{f.worker}, Search: f.filter.Query}}
	var lost uint64
	for known, failures := false, 0; ctx.Err() == nil; {
		asking, cancel := context.WithTimeout(ctx, askTime)
		a, err := ops.At(f.sender, m.Addr).Tail(asking, &q)
		cancel()
		if transport.CodeOf(err) == transport.CodeForbidden {
			return err
		}
		asked()
		if err != nil {
			// One failure loses nothing. It may be a revocation, which the next answer explains.
			if failures++; failures == 2 && ctx.Err() == nil {
				f.deliver(ctx, makeNotice("Events of node %s may be missing: %v", m.ID, err))
			}
			sleep.For(ctx, askPause)
			continue
		}
		var items []*traceItem
		if a.Note != "" {
			f.noteOnce.Do(func() { items = append(items, makeNotice("%s", a.Note)) })
		}
		if a.New && known {
			lost = 0
			items = append(items, makeNotice("Events of node %s are missing: it has restarted, or "+
				"they were not read in time", m.ID))
		}
		if n := a.Skipped + a.Lost - min(lost, a.Lost); n > 0 {
			items = append(items, makeNotice("%d events of node %s were dropped: they came faster "+
				"than they were read", n, m.ID))
		}
		for _, r := range a.Records {
			if item := convertRecord(f.worker, r); item != nil && f.filter.selects(item) {
				items = append(items, item)
			}
		}
		f.deliver(ctx, items...)
		known = true
		failures = 0
		lost = a.Lost
		q.After = a.Last
		q.Wait = ops.TailWait
		if len(a.Records) > 0 && len(a.Records) < manyRecords {
			sleep.For(ctx, askPause)
		}
	}
	return nil
}

func (f *follower) deliver(ctx context.Context, items ...*traceItem) {
	if len(items) > 0 {
		select {
		case f.items <- items:
		case <-ctx.Done():
		}
	}
}
