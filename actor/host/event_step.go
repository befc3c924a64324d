package host

import (
	"cmp"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// defaultSteps is more than the passes that a class can have at once. It bounds the functions that
// ignore their timeout and are left behind.
const defaultSteps = 16_384

// stepLimiter bounds the attempts of one class's steps on this node. They begin in the order in
// which they have asked.
type stepLimiter struct {
	mu       sync.Mutex // no other lock is taken under it
	limit    int        // 0: defaultSteps
	running  int
	waiting  list.List[stepPlace]
	byObject map[actor.ID]*stepPlace // the same places
}

// stepPlace implements seam.Place. The limiter's lock guards it.
type stepPlace struct {
	l       *stepLimiter
	object  actor.ID
	since   time.Time
	decided chan struct{}
	granted bool
	node    list.Node[stepPlace]
}

// stepsOf returns the limiter of a class, or nil. Each workflow has its own, although one class
// serves them all. Otherwise the backlog of one would stop the rest.
func (h *Host) stepsOf(class string) *stepLimiter {
	if cl := h.classes[class]; cl != nil {
		return &cl.steps
	}

	found, _ := h.workflowSteps.Load(class)
	l, _ := found.(*stepLimiter)
	return l
}

// steps returns the limiter of an activation, and makes that of a workflow if need be.
func (b *instance) steps() *stepLimiter {
	h, class := b.s.h, b.id().Class
	if l := h.stepsOf(class); l != nil {
		return l
	}

	l, _ := h.workflowSteps.LoadOrStore(class, new(stepLimiter))
	return l.(*stepLimiter)
}

// eachLimiter yields the limiters of all classes and workflows.
func (h *Host) eachLimiter(yield func(*stepLimiter) bool) {
	for _, cl := range h.classes {
		if !yield(&cl.steps) {
			return
		}
	}
	h.workflowSteps.Range(func(_, l any) bool { return yield(l.(*stepLimiter)) })
}

// workflowPlaces implements seam.Places.
type workflowPlaces struct {
	*stepLimiter
	h *Host
}

// Places returns the places of the activation's workflow.
func (b *instance) Places() seam.Places { return workflowPlaces{b.steps(), b.s.h} }

// CountShards returns how many shards this node owns, and how many the cluster has.
func (p workflowPlaces) CountShards() (owned, all int) {
	p.h.each(func(*ownedShard) { owned++ })
	if p.h.opts.Shards == nil {
		return owned, max(owned, 1)
	}
	return owned, p.h.opts.Shards()
}

// SetLimit takes no place back, so more than n may be in use for a while.
func (l *stepLimiter) SetLimit(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = n
	l.grantPlaces()
}

func (l *stepLimiter) Count() (running, waiting int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running, len(l.byObject)
}

// grantPlaces must be called with the lock held.
func (l *stepLimiter) grantPlaces() {
	for l.waiting.First != nil && l.running < cmp.Or(l.limit, defaultSteps) {
		l.running++
		l.waiting.First.Value.decide(true)
	}
}

// RequestPlace asks for a place for one attempt.
func (f flowRun) RequestPlace() seam.Place {
	l := f.b.steps()
	p := &stepPlace{l: l, object: f.b.id(), decided: alwaysClosed}
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.granted = l.running < cmp.Or(l.limit, defaultSteps); p.granted {
		l.running++
		return p
	}
	if l.byObject == nil {
		l.byObject = map[actor.ID]*stepPlace{}
	}
	if old := l.byObject[p.object]; old != nil { // of an activation that is gone
		old.decide(false)
	}
	p.since, p.decided, p.node.Value = time.Now(), make(chan struct{}), p
	l.waiting.PushBack(&p.node)
	l.byObject[p.object] = p
	return p
}

func (p *stepPlace) Decided() <-chan struct{} { return p.decided }

func (p *stepPlace) IsGranted() bool {
	p.l.mu.Lock()
	defer p.l.mu.Unlock()
	return p.granted
}

func (p *stepPlace) Release() {
	l := p.l
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.byObject[p.object] == p:
		p.decide(false)
	case p.granted:
		l.running--
		l.grantPlaces()
	}
	p.granted = false
}

// decide ends the wait of p. Call it with the lock held.
func (p *stepPlace) decide(granted bool) {
	p.l.waiting.Remove(&p.node)
	delete(p.l.byObject, p.object)
	p.granted = granted
	close(p.decided)
}

// dismissRun ends the wait of a run that an operator needs idle. That wait may last for hours.
func (h *Host) dismissRun(id actor.ID) {
	l := h.stepsOf(id.Class)
	if l == nil {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.byObject[id]; p != nil {
		p.decide(false)
	}
}

func (l *stepLimiter) describe() (b Backlog) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting.First == nil {
		return b
	}
	p := l.waiting.First.Value
	b = Backlog{Class: p.object.Class, Kind: KindStep, Late: time.Since(p.since), Object: p.object,
		Waiting: len(l.byObject), Running: l.running, Limit: l.limit}
	if l.limit == 0 { // nobody has asked for this wait
		b.Kind = KindDue
	}
	return b
}
