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
	limit int // 0: defaultSteps

	mu       sync.Mutex // no other lock is taken under it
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

// RequestPlace asks for a place for one attempt.
func (f flowRun) RequestPlace() seam.Place {
	l := &f.b.s.h.classOf(f.b).steps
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
	case !p.granted:
	case l.waiting.First != nil:
		l.waiting.First.Value.decide(true)
	default:
		l.running--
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
func (l *stepLimiter) dismissRun(id actor.ID) {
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
