package js

import (
	"slices"
	"time"
)

// A request without operations of its own is stalled: it hangs, or it awaits a promise of another
// request. The engine cannot tell which, so the rules in this file go by the requests' lifetimes.
const (
	sharedEvery = 50 * time.Millisecond // between two looks at the other requests
	sharedTime  = 5 * time.Second       // that a request may be stalled beside any other
	sharedLimit = 2 * time.Minute       // while one works that was there when it stalled
)

// hangs notes that the request is stalled, and reports whether it must give up after waited.
func (r *request) hangs(waited time.Duration) bool {
	in, o := r.in, &r.in.iso.owners
	alone := in.iso.hasOneUser()
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(r.sc.news) > 0 { // the other request may have settled the promise and ended just now
		return false
	}
	r.stalled = true
	if o.stalled[in] == 0 {
		o.stalled[in] = int(in.iso.numbers.Add(1))
	}
	if waited == 0 || waited%sharedTime != 0 {
		return alone
	}
	for number, other := range o.all {
		if number < o.stalled[in] && o.stalled[other] == 0 {
			return waited >= sharedLimit
		}
	}
	return true
}

// endStall undoes the note of hangs.
func (r *request) endStall() {
	o := &r.in.iso.owners
	if r.stalled {
		o.mu.Lock()
		defer o.mu.Unlock()
		r.stalled = false
		delete(o.stalled, r.in)
	}
}

func (r *request) hasOperations() bool {
	r.in.mu.Lock()
	defer r.in.mu.Unlock()
	return r.in.loop.Pending() > 0 || r.sc.HasNext()
}

// isOnlyKept reports whether an entrypoint has returned, has no open promise of waitUntil, and
// lives only for its stubs. It is nobody's waiter: it ends with its caller, so if that waited for
// it, both would stay for lingerTime.
func (r *request) isOnlyKept() bool {
	w := r.rest.Load()
	return w != nil && w.settled()
}

// listWaiters returns the requests that may await an operation of r: they have stalled since it
// began.
func (r *request) listWaiters() (waiters []*instance) {
	if !r.hasOperations() {
		return nil
	}
	o := &r.in.iso.owners
	o.mu.Lock()
	defer o.mu.Unlock()
	for other, since := range o.stalled {
		if r.in.number < since && !other.request.isOnlyKept() {
			waiters = append(waiters, other)
		}
	}
	return waiters
}

// serveStalled lets a request that is over go on for up to lingerTime while others may await it.
// Otherwise all requests that share one promise would fail if the first visitor left.
//
// A waiter counts until it ends, even if it is woken: its next promise may belong to r as well.
func (r *request) serveStalled() {
	waiters, end := r.listWaiters(), time.Now().Add(lingerTime)
	mayWait := func(in *instance) bool { return in.life.Err() == nil && !in.request.isOnlyKept() }
	for slices.ContainsFunc(waiters, mayWait) && r.in.life.Err() == nil && r.hasOperations() &&
		time.Now().Before(end) {
		if c, ok := r.sc.next(true); !ok {
			select {
			case <-r.sc.news:
			case <-time.After(sharedEvery):
			}
		} else if c.export != released.export && c.export != expired.export {
			_ = r.run(c, nil) // it fails only if the instance has ended
		}
	}
}
