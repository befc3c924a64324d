package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/internal/backup/moment"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// answer is one node's answer to a request that went to several.
type answer[A any] struct {
	from ring.NodeID
	body A
	err  error
	mid  time.Time // halfway between request and response
}

// askAll sends a request to nodes at once. The requests go on if nobody takes their answers.
func askAll[A any](ctx context.Context, w *writer, nodes []ring.NodeID, name string,
	q any) <-chan answer[A] {
	answers := make(chan answer[A], len(nodes))
	// A lift takes two election timeouts at most.
	ctx = transport.WithAttemptTimeout(ctx, 20*w.Groups.HoldLimit())
	for _, id := range nodes {
		w.wg.Go(func() {
			began := time.Now()
			a, err := ask[A](ctx, w.service, w.Peers, id, name, q)
			if o, ok := any(a).(owned); ok && err == nil && name == requestLook {
				w.heard.Store(id, o.Facts) // also from a member that is too slow for the look
			}
			answers <- answer[A]{id, a, err, began.Add(time.Since(began) / 2)}
		})
	}
	return answers
}

// until yields n answers, or those that come before *end.
func until[A any](answers <-chan answer[A], n int, end *<-chan time.Time) iter.Seq[answer[A]] {
	return func(yield func(answer[A]) bool) {
		for range n {
			select {
			case a := <-answers:
				if !yield(a) {
					return
				}
			case <-*end:
				return
			}
		}
	}
}

// survey is what a look has found.
type survey struct {
	looks  map[ring.NodeID]moment.Answer // of the nodes that have answered
	ahead  time.Duration                 // of the median of the nodes' clocks, against this node's
	err    error                         // of a node that has not answered
	ended  time.Time
	silent sync.Map // NodeID → error: nodes that have failed to answer since
}

// tell sends the notice to all members.
func (w *writer) tell(ctx context.Context) (answers <-chan answer[owned], n int) {
	var members []ring.NodeID
	if r := w.service.cfg.Ring(); r != nil {
		for _, m := range r.Members() {
			members = append(members, m.ID)
		}
	}
	var st backup.State
	if w.files != nil {
		st = w.files.State()
	}

	q := notice{Token: w.lease.Token(), Stored: st.Stored, File: st.File,
		Encrypted: w.encrypted.Load()}
	if status := w.service.Status(); status != nil {
		q.Newest = status.Newest
		q.Age = int64(status.AgeSeconds * 1000)
	} else {
		q.Ended = w.lastURL
	}
	return askAll[owned](ctx, w, members, requestLook, q), len(members)
}

// look finds the owners. A dead node that owns nothing must not delay it.
func (w *writer) look(ctx context.Context) *survey {
	s := &survey{looks: map[ring.NodeID]moment.Answer{}}
	var clocks []time.Duration
	var end <-chan time.Time
	answers, n := w.tell(ctx)
	for a := range until(answers, n, &end) {
		at, err := a.body.decode()
		if err = errors.Join(a.err, err); err != nil {
			s.err = fmt.Errorf("node %v: %w", a.from, err)
			continue
		}
		s.looks[a.from] = at
		if a.from == w.service.cfg.Node {
			clocks = append(clocks, 0)
		} else {
			clocks = append(clocks, time.UnixMicro(a.body.Now).Sub(a.mid))
		}
		if _, _, ok := moment.Owners(w.Settings.Shards, s.looks); ok && end == nil {
			end = time.After(w.Groups.HoldLimit())
		}
	}
	s.ahead, s.ended = median(clocks), time.Now()
	return s
}

// median returns the middle value. Of two it returns the one nearer to 0, which is the writer's own
// clock: between two clocks nothing can decide.
func median(ds []time.Duration) time.Duration {
	if len(ds) == 0 {
		return 0
	}
	slices.Sort(ds)
	low, high := ds[(len(ds)-1)/2], ds[len(ds)/2]
	if low.Abs() < high.Abs() {
		return low
	}
	return high
}

// cut is the outcome of a try to take a moment.
type cut struct {
	at    []shard.Position // by shard; zero if it has no owner
	taken time.Time        // by this node's clock
	void  error            // why it is no moment
	pause time.Duration    // before the next try
}

var errVoid = errors.New("the restore point was abandoned: an owner has changed, or has not " +
	"answered in time")

// take tries to take a moment.
func (w *writer) take(ctx context.Context, s *survey) cut {
	owners, at, ok := moment.Owners(w.Settings.Shards, s.looks)
	if !ok {
		err := fmt.Errorf("shard %d has no owner that answers", slices.Index(at, shard.Position{}))
		if s.err != nil {
			err = fmt.Errorf("%w; %w", err, s.err)
		}
		return cut{at: at, taken: time.Now(), void: err}
	}
	w.tries++
	usual := w.Groups.HoldLimit()
	hold := limitHold(w.hold, usual)
	r := round{w.lease.Token(), w.tries, w.hold}
	try := moment.New(w.Settings.Shards, owners, hold)
	began, end := time.Now(), time.After(hold)
	for a := range until(askAll[owned](ctx, w, owners, requestMark, r), len(owners), &end) {
		marks, err := a.body.decode()
		if a.err != nil || err != nil {
			marks = nil
		}
		if try.Marked(a.from, marks) {
			break
		}
	}
	try.GiveUp()
	c := cut{at: at, taken: time.Now()} // all owners hold: this is the moment's instant
	end = nil
	allAnswered := false
	for a := range until(askAll[lifted](ctx, w, owners, requestLift, r), len(owners), &end) {
		if a.err == nil {
			allAnswered = try.Lifted(a.from, a.body.Confirmed,
				time.Duration(a.body.Held)*time.Microsecond)
		}
	}
	if marked, counts := try.Positions(); counts {
		c.at = marked
	} else {
		c.void, c.pause = errVoid, try.Pause()
	}
	if allAnswered { // a longer hold does not help with a dead owner
		w.hold = nextHold(hold, usual, max(try.Held(), c.taken.Sub(began)), c.void == nil)
	}
	return c
}
