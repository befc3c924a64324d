package js

import (
	"context"
	"maps"
	"slices"
	"time"
)

// departure is the hand-over of a shard: see family.Work.
type departure struct {
	deadline func(began time.Time) time.Time
	over     chan struct{} // closed when it has ended or was replaced
}

// Depart implements family.Work.
func (t *workTable) Depart(shard int, deadline func(began time.Time) time.Time) {
	t.mu.Lock()
	if d := t.departures[shard]; d != nil {
		close(d.over)
		delete(t.departures, shard)
	}
	var working []*instance
	if deadline != nil {
		if t.departures == nil {
			t.departures = map[int]*departure{}
		}
		t.departures[shard] = &departure{deadline, make(chan struct{})}
		working = slices.Collect(maps.Keys(t.byShard[shard]))
	}
	t.mu.Unlock()
	for _, in := range working {
		in.guardWork()
	}
}

// HasAged implements family.Work.
func (t *workTable) HasAged(shard int, least, most time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for in := range t.byShard[shard] {
		for _, w := range in.work.open {
			if age := time.Since(w.began); least <= age && age <= most {
				return true
			}
		}
	}
	return false
}

// Needs implements family.Work.
func (t *workTable) Needs(shard int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byShard[shard]) > 0 || t.requests.Load() > 0
}

// Requests returns how many requests to the Worker have not ended, even if they have responded.
func (rt *Runtime) Requests() int { return int(rt.work.requests.Load()) }

// guardWork lets a task wait for the work that may still delay the shard's hand-over. So the rules
// for events hold for that work, too.
//
// Later work gets the next task. The hand-over goes by the age of events, and would never pause the
// shard for a task that lasts as long as short promises overlap.
func (in *instance) guardWork() {
	t, now := &in.iso.rt.work, time.Now()
	var open []*work
	t.mu.Lock()
	if d := t.departures[in.shard()]; d != nil && !in.work.guarded {
		for _, w := range in.work.open {
			if now.Before(d.deadline(w.began)) {
				open = append(open, w)
			}
		}
		in.work.guarded = len(open) > 0
	}
	t.mu.Unlock()
	if len(open) == 0 {
		return
	}
	state := in.object.state
	state.WaitUntil(func(ctx context.Context) error {
		err := state.Await(ctx, func(ctx context.Context) error {
			for _, w := range open {
				w.delayDeparture(ctx)
			}
			return context.Cause(ctx)
		})
		t.mu.Lock()
		in.work.guarded = false
		t.mu.Unlock()
		if err == nil { // otherwise the activation ends, and cutWork reports the loss
			in.guardWork()
		}
		return nil
	})
}

// watchDeparture returns channels for the work's deadline and for the end of the hand-over. Both
// are nil if the shard is not being handed over.
func (w *work) watchDeparture() (due <-chan time.Time, over <-chan struct{}) {
	t := &w.in.iso.rt.work
	t.mu.Lock()
	defer t.mu.Unlock()
	if d := t.departures[w.in.shard()]; d != nil {
		return time.After(time.Until(d.deadline(w.began))), d.over
	}
	return nil, nil
}

func (w *work) delayDeparture(ctx context.Context) {
	if due, over := w.watchDeparture(); due != nil {
		select {
		case <-w.done:
		case <-due:
		case <-over:
		case <-ctx.Done():
		}
	}
}

// await lets a pull wait for news of its stream, or for limit. It cuts the stream off when that may
// no longer delay a hand-over. Otherwise one quiet stream would keep its shard here forever.
func (w *work) await(ctx context.Context, news <-chan struct{}, limit <-chan time.Time) error {
	host := w.in.object.host
	for {
		var moving <-chan struct{}
		due, over := w.watchDeparture()
		if mutPullStays() {
			due = nil
		} else if due == nil {
			moving = host.Moving()
		}
		select {
		case <-news:
			return nil
		case <-limit:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-over:
			continue
		case <-moving: // without a departure, the host is closing
			if due, _ := w.watchDeparture(); due != nil || !closed(host.Moving()) {
				continue
			}
		case <-due:
		}
		w.in.cutOff(errStreamLost, w)
		return errStreamLost
	}
}
