package js

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// An object may keep a body for a later event, and so keeps the body's source at work. A stop, a
// hand-over or an update would wait for that in vain. So they cancel the bodies that nobody wants.
//
// Only the holder can tell, and it may be on another node. So the source asks it to review the
// body. The holder then closes its inlet, and the source sees an ordinary cancel.
//
// A request to the Worker needs none of this: it ends when it has nothing to do, with its bodies.

// The pause between two reviews doubles from the first to the last.
const (
	firstReviewPause = 10 * time.Millisecond
	lastReviewPause  = time.Second
	reviewTime       = 5 * time.Second // for the holder's answer
)

// reviews has the streams of an instance that an object may ignore. The instance's lock guards it.
type reviews struct {
	served  map[*pipe]bool       // to objects
	held    map[*inlet]*instance // with the requests to services that serve them
	planned bool
}

func formatSecret(secret float64) string { return strconv.FormatUint(uint64(secret), 10) }

// worksForObject reports whether the instance is an object, or a service that one has called.
func (in *instance) worksForObject() bool {
	u := in.findServiceUse()
	return in.object != nil || u != nil && u.caller.worksForObject()
}

// notePulled lets the source of a body find it, until it closes.
func (l *inlet) notePulled(secret float64) {
	if l.in.worksForObject() {
		all, key := &l.in.iso.rt.pulled, formatSecret(secret)
		all.Store(key, l)
		l.onClose(func() { all.Delete(key) })
	}
}

// noteService notes the request that serves a body, until the body closes.
func (l *inlet) noteService(r *request) {
	in := l.in
	if r == nil || !in.worksForObject() {
		return
	}
	in.mu.Lock()
	if in.reviews.held == nil {
		in.reviews.held = map[*inlet]*instance{}
	}
	in.reviews.held[l] = r.in
	in.mu.Unlock()
	l.onClose(func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		delete(in.reviews.held, l)
	})
	in.enlist()
	in.planReview(firstReviewPause)
}

// noteServed notes the pipe of an object until forgetServed, if another object holds its body.
func (p *pipe) noteServed() {
	in := p.in
	if p.pulls.holder.IsZero() {
		return
	}
	in.mu.Lock()
	if in.reviews.served == nil {
		in.reviews.served = map[*pipe]bool{}
	}
	in.reviews.served[p] = true
	in.mu.Unlock()
	in.planReview(firstReviewPause)
}

func (p *pipe) forgetServed() {
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	delete(p.in.reviews.served, p)
}

func (in *instance) listStreams() (served []*pipe, held map[*inlet]*instance) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Collect(maps.Keys(in.reviews.served)), maps.Clone(in.reviews.held)
}

// planReview reviews the streams of an object again and again, while its end waits for them. A
// holder may become idle at any time.
func (in *instance) planReview(pause time.Duration) {
	if in.object == nil || in.life.Err() != nil {
		return
	}
	awaited := in.iso.rt.work.findDeparture(in.shard()) != nil || in.isOutdated()
	in.mu.Lock()
	defer in.mu.Unlock()
	if r := &in.reviews; awaited && !r.planned && len(r.served)+len(r.held) > 0 {
		r.planned = true
		time.AfterFunc(pause, func() {
			in.reviewStreams()
			in.planReview(min(2*pause, lastReviewPause))
		})
	}
}

func (in *instance) reviewStreams() {
	now := time.Now()
	in.mu.Lock()
	in.reviews.planned = false
	deadline := now.Add(max(in.work.update().Left(now), pending.GraceTime))
	in.mu.Unlock()
	served, held := in.listStreams()
	if d := in.iso.rt.work.findDeparture(in.shard()); d != nil {
		deadline = d.deadline(now)
		for l := range held { // a stop waits for the requests that serve them
			l.closeUnwanted(deadline)
		}
	} else if !in.isOutdated() {
		return
	}
	for _, p := range served {
		go p.askHolder(deadline)
	}
}

// askHolder lets the holder of a stream review it. One request at a time also ends a cycle.
func (p *pipe) askHolder(deadline time.Time) {
	cfg := &p.in.iso.rt.cfg
	find := cfg.NodeObjects
	if find == nil {
		find = cfg.Objects
	}
	if find == nil || p.pulls.asking.Swap(true) {
		return
	}
	defer p.pulls.asking.Store(false)
	ctx, cancel := context.WithTimeout(p.in.life, reviewTime)
	defer cancel()
	left := max(time.Until(deadline).Milliseconds(), 0)
	arg := encodePush(pushReview, int(left), formatSecret(p.pulls.secret), nil)
	// The next review retries.
	_ = find(p.pulls.holder).Call(ctx, pushMethod, codec.SharedRaw(arg), nil)
}

// serveReview answers askHolder.
func (rt *Runtime) serveReview(secret string, left time.Duration) {
	if l, ok := rt.pulled.Load(secret); ok {
		l.(*inlet).reviewBody(time.Now().Add(left))
	}
}

// reviewBody reviews a body whose source must end by deadline. If the body may feed another stream,
// the holder of that decides.
func (l *inlet) reviewBody(deadline time.Time) {
	if u := l.in.findServiceUse(); u != nil {
		_, held := u.caller.listStreams()
		for outer, service := range held {
			if service == l.in {
				outer.reviewBody(deadline)
			}
		}
		return
	}
	if l.closeUnwanted(deadline) {
		return
	}
	var wg sync.WaitGroup
	served, _ := l.in.listStreams()
	for _, p := range served {
		if p.from == l || p.from == nil && !l.passed.Load() {
			wg.Go(func() { p.askHolder(deadline) })
		}
	}
	wg.Wait()
}

// closeUnwanted closes a body that an object holds in vain, and reports whether it has. It does so
// between two events, because the work of a running step is not known yet.
func (l *inlet) closeUnwanted(deadline time.Time) bool {
	in, pins := l.in, &l.in.object.pins
	pins.mu.Lock()
	defer pins.mu.Unlock()
	if pins.count > 0 {
		return false
	}
	in.mu.Lock()
	holder := in.listWork(pending.Lossy)
	in.mu.Unlock()
	b := pending.Body{Touched: l.used.Load(), Flowing: l.reading.Load() || l.passed.Load(),
		Used: in.born.Add(time.Duration(l.usedAt.Load()))}
	if b.IsWanted(time.Now(), deadline, holder) {
		return false
	}
	l.close()
	return true
}
