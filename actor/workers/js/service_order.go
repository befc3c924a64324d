package js

import (
	"context"
	"sync"
	"sync/atomic"
)

// serviceTurn is the place of one use among those that an instance makes of a Worker. A use begins
// when the handler of the one before has run its first step. Each has a goroutine and an instance
// of its own, so "append a, append b" could otherwise append b first.
type serviceTurn struct {
	event  *scope      // its outward starts the use
	left   atomic.Bool // the use has passed the output gate
	before *serviceTurn
	passed chan struct{}
	once   sync.Once
}

// queue gives the use its place.
func (u *serviceUse) queue(s *step) {
	in := s.in
	if in.serviceTurns == nil {
		in.serviceTurns = map[string]*serviceTurn{}
	}
	u.turn = &serviceTurn{event: s.sc.event, before: in.serviceTurns[u.Target],
		passed: make(chan struct{})}
	in.serviceTurns[u.Target] = u.turn
}

// await returns when the use may begin, or ctx has ended. t may be nil.
func (t *serviceTurn) await(ctx context.Context) {
	if t == nil {
		return
	}
	t.left.Store(true)

	// The use of another event may be held back by a critical section that waits for this one.
	if b := t.before; b != nil && (b.event == t.event || b.left.Load()) {
		select {
		case <-b.passed:
		case <-ctx.Done():
		}
	}
}

// pass lets the next use begin. t may be nil. Only the use's own goroutine calls it first.
func (t *serviceTurn) pass() {
	if t != nil {
		t.once.Do(func() {
			t.before = nil // or the newest turn would keep all
			close(t.passed)
		})
	}
}
