package js

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

// request drives the instance of one request to the Worker. All its callbacks go to one scope,
// which one goroutine runs at a time: first that of Fetch, then one of its own. So that goroutine
// knows when nothing can come any more.
//
// A request lives until its handler has returned, then while something holds it, and then for up to
// lingerTime while promises of waitUntil are open.
type request struct {
	in      *instance
	sc      *scope
	ctx     context.Context // of its steps; it never ends
	trace   traceLabel      // of ctx
	from    *Request
	pipe    *pipe                       // of the response; nil if that is complete
	upload  *inlet                      // nil unless the request's body is still arriving
	asset   atomic.Pointer[servedAsset] // that it has fetched last
	lingers atomic.Bool
	watched atomic.Bool // see tellWatchers
	holds   atomic.Int32
	stalled bool // see hangs
	// rest is the wait for its promises of waitUntil, while stubs keep it: see isOnlyKept.
	rest atomic.Pointer[wait]

	trigger *triggered // only for Runtime.Event

	lease      *ownerLease // nil unless it acts for the owner of a shard
	isOnItsOwn atomic.Bool // see leaveOwner
}

const lingerTime = 30 * time.Second

var (
	errRequestEnded = errors.New("the request has ended")
	//lint:ignore ST1005 programs see the original's text
	errHung = errors.New("The Workers runtime canceled this request because it " +
		"detected that your Worker's code had hung and would never generate a response.")
)

// hold keeps the request alive until release is called, which may happen more than once. Whoever
// holds it, but for the response's stream, may also post callbacks: it does not count as hung
// meanwhile.
func (r *request) hold() (release func()) {
	r.holds.Add(1)
	return sync.OnceFunc(func() { r.post(released) })
}

// released ends a hold. It takes its place among the callbacks, so that those before it still run.
var released = callback{export: "released"}

// expired ends all holds of a request whose version is too old.
var expired = callback{export: "expired"}

// post runs a callback in a later step. Any goroutine may call it.
func (r *request) post(c callback) {
	r.in.mu.Lock()
	r.in.wake(r.in.loop.Post(&r.sc.Scope, c))
}

// resume resumes the pump of a stream if it has paused. Both happen under the lock: in between,
// the request would look hung.
func (r *request) resume(p *pipe) {
	r.in.mu.Lock()
	defer r.in.mu.Unlock()
	if p.resumes() {
		r.in.loop.Post(&r.sc.Scope, p.pump(true))
		r.sc.signal()
	}
}

// call runs a handler until its promise is settled, or ctx ends.
func (r *request) call(ctx context.Context, name string, args ...any) (any, error) {
	c, w := r.in.handler(name, args...)
	defer r.in.abandon(w)
	err := r.run(c, w)
	if u := r.from.service; u != nil && name != "entrypoint" {
		u.turn.pass()
	}
	if err == nil {
		err = r.drive(ctx, w.done)
	}
	if err != nil {
		return nil, err
	}
	return w.value, w.err
}

func (r *request) run(c callback, w *wait) error {
	if c.export == "event" { // other callbacks have the trace of the code that began them
		c.trace = r.trace
	}
	err := r.sc.run(r.ctx, c, w)
	r.sc.startOutward(err)
	return err
}

// drive runs callbacks until until is closed. If until is nil, it runs them while the request is
// held.
func (r *request) drive(ctx context.Context, until <-chan struct{}) error {
	in := r.in
	defer r.endStall()
	for waited := time.Duration(0); !closed(until) && (until != nil || r.holds.Load() > 0); {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		c, ok, idle := r.next()
		if !idle {
			r.endStall()
		}
		if ok {
			waited = 0
			if c.export == released.export {
				r.holds.Add(-1)
			} else if c.export == expired.export {
				if until == nil {
					return errOutdated
				}
			} else if err := r.run(c, nil); err != nil {
				return err
			}
			continue
		}
		var again <-chan time.Time
		if idle {
			if r.hangs(waited) && !closed(until) {
				return errHung
			}
			again = time.After(sharedEvery)
		}
		select {
		case <-r.sc.news:
		case <-until:
		case <-again:
			waited += sharedEvery
		case <-ctx.Done():
		case <-in.life.Done():
			return context.Cause(in.life)
		}
	}
	return nil
}

// next takes the next callback. idle says that there is none, and that none can come.
func (r *request) next() (c callback, ok, idle bool) {
	r.in.mu.Lock()
	defer r.in.mu.Unlock()
	if c, ok = r.sc.Next(); ok || r.in.loop.Pending() > 0 {
		return c, ok, false
	}
	holds := r.holds.Load()
	return c, false, holds == 0 || holds == 1 && r.pipe != nil && r.pipe.starves()
}

func (iso *isolate) hasOneUser() bool {
	iso.rt.mu.Lock()
	defer iso.rt.mu.Unlock()
	return iso.users == 1
}

// finish ends the request, at once or when nothing keeps it any more.
func (r *request) finish() {
	r.leaveOwner()
	if r.holds.Load() == 0 && !r.lingers.Load() && r.listWaiters() == nil {
		r.in.end(errRequestEnded)
		return
	}
	go func() {
		defer r.in.end(errRequestEnded)
		if r.serveHolds() == errOutdated {
			r.in.end(errOutdated)
			return
		}
		if !r.lingers.Load() {
			r.serveStalled()
			return
		}
		ctx, cancel := context.WithTimeout(r.ctx, lingerTime)
		defer cancel()
		w := r.in.beginWork(promiseWork)
		_, err := r.call(ctx, "linger")
		r.reportDropped(err)
		w.end()
		r.serveStalled()
	}()
}

// reportDropped reports the promises of waitUntil that are open after their wait has ended with
// why. Only those of the program are failures: the runtime adds its own, as for an open socket.
func (r *request) reportDropped(why error) {
	text := "a promise of waitUntil is dropped: "
	switch {
	case errors.Is(why, context.DeadlineExceeded):
		text += "it was not settled within 30 s of the response"
	case why == errHung:
		text += "nothing is left that could settle it"
	default:
		return
	}

	if r.in.iso.version.loaded != nil { // that is no fault of a deployed Worker
		r.in.logLoaded(r.ctx, slog.LevelWarn, text)
		return
	}

	switch isAwaited, _ := r.call(r.ctx, "awaitsProgram"); {
	case isAwaited == true:
		r.in.log().ErrorContext(tail.WithUncaught(r.ctx), text)
	case why == errHung:
		return
	default:
		r.in.log().WarnContext(r.ctx, text)
	}
	r.in.iso.rt.work.cutPromises.Add(1)
}

// tellWatchers tells the servers of node:http that the client has left, or that the handler has
// failed or hung. Without their close events, a module would keep such responses forever.
func (r *request) tellWatchers() {
	if r.watched.Swap(false) {
		_, _ = r.call(r.ctx, "abandon") // it fails only if the request has ended
	}
}

// serveHolds runs callbacks while the request's stream or socket is open.
func (r *request) serveHolds() error {
	if r.holds.Load() == 0 {
		return nil
	}
	w := r.in.beginWork(streamWork)
	err := r.drive(r.ctx, nil)
	for ; err == errHung; err = r.drive(r.ctx, nil) {
		r.pipe.finish(errHung) // its reader then lets go
		r.tellWatchers()
	}
	if err == nil {
		w.end()
	}
	return err
}
