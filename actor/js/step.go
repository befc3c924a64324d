package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/order"
)

// step is one callback and all promise jobs after it. Storage and SQL answer within it, so no other
// event can come between a read and a write. Everything else is only noted, and begins after it.
type step struct {
	ctx   context.Context // of the event
	in    *instance
	sc    *scope
	began time.Duration // one more than the time of its first timer; 0: it has set none

	// calls begin after the step, in order. A call submits the event's writes, and those of one
	// step must stay one batch.
	calls    []*outCall
	sections []section
	sent     sending
	abort    error // of ctx.abort()

	waitsForRoom int // the number of an operation, or 0: see batch.go
}

// scope is an event, or a critical section within one: see package order.
type scope struct {
	order.Scope[callback]
	in    *instance
	news  chan struct{} // has capacity 1; nil until the scope first waits. Guarded by in.mu
	event *scope        // the outermost
	depth int           // of critical sections
	inTx  bool
	// outward is what begins once the object's earlier writes are durable. Only event has it.
	outward []func(error)
	written written // only event has it
}

func (in *instance) newScope(parent *scope) *scope {
	sc := &scope{in: in}
	sc.Data, sc.event = sc, sc
	if parent != nil {
		sc.Parent, sc.event, sc.depth, sc.inTx = &parent.Scope, parent.event, parent.depth+1,
			parent.inTx
	}
	return sc
}

func (sc *scope) signal() {
	select {
	case sc.news <- struct{}{}:
	default:
	}
}

// next takes the scope's next callback. If there is none and waits is set, news says when there is.
func (sc *scope) next(waits bool) (callback, bool) {
	sc.in.mu.Lock()
	defer sc.in.mu.Unlock()
	c, ok := sc.Next()
	if !ok && waits && sc.news == nil {
		sc.news = make(chan struct{}, 1)
	}
	return c, ok
}

var errInTransaction = engine.Throw("Error", "calls and fetch() within storage.transaction() "+
	"are not "+
	"supported by Ringfence, because they cannot be rolled back; make them before or after it")

// leave runs start on a goroutine of its own, once the object's earlier writes are durable and its
// lease is valid. If that never happens, start gets the error and must not let anything leave.
func (s *step) leave(start func(error)) {
	s.sc.event.outward = append(s.sc.event.outward, start)
}

// wait is a promise that Go waits for. Any step of the isolate may settle it.
type wait struct {
	number int
	done   chan struct{} // closed when it is settled
	value  any
	err    error // a *thrown

	settledAt time.Time
}

func (w *wait) settled() bool {
	select {
	case <-w.done:
		return true
	default:
		return false
	}
}

// done is host.done: it settles a wait with a value, or else with an exception.
func (iso *isolate) done(a engine.Args) (any, error) {
	w := iso.waits[a.Int(0)]
	if w == nil { // its event has given up
		return nil, nil
	}
	delete(iso.waits, w.number)
	if w.value = a.Any(2); !a.Bool(1) {
		w.value, w.err = nil, iso.version.thrown(a, 2)
	}
	w.settledAt = time.Now()
	close(w.done)
	return nil, nil
}

// handler returns the callback that calls a function of handlers in runtime/host.js, with the
// instance's context and args, and the wait for its result.
func (in *instance) handler(name string, args ...any) (callback, *wait) {
	w := &wait{number: int(in.iso.numbers.Add(1)), done: make(chan struct{})}
	return callback{export: "event", args: append([]any{in.number, w.number, name}, args...)}, w
}

// abandon forgets a wait that nobody needs any more.
func (in *instance) abandon(w *wait) {
	if !w.settled() {
		in.iso.mu.Lock()
		defer in.iso.mu.Unlock()
		delete(in.iso.waits, w.number)
	}
}

// event runs a handler until its promise is settled. If that is rejected, the error is a *thrown.
// giveUp may be nil; if it is closed first, the error is errGaveUp.
func (in *instance) event(ctx context.Context, giveUp <-chan struct{}, name string,
	args ...any) (any, error) {
	c, w := in.handler(name, args...)
	c.trace = makeLabel(ctx)
	return in.newScope(nil).await(ctx, c, w, giveUp)
}

// await is drive for a callback and its wait.
func (sc *scope) await(ctx context.Context, c callback, w *wait, giveUp <-chan struct{}) (any,
	error) {
	defer sc.in.abandon(w)
	if err := sc.drive(ctx, c, w, w.done, giveUp); err != nil {
		return nil, err
	}
	return w.value, w.err
}

var errGaveUp = errors.New("the event has given up waiting")

// drive runs first, which may be zero, and then the scope's callbacks until until is closed. If
// until is nil, it ends when no callback is left. w is the wait that first begins, or nil. Then the
// scope ends.
func (sc *scope) drive(ctx context.Context, first callback, w *wait, until,
	giveUp <-chan struct{}) error {
	defer func() {
		sc.in.mu.Lock()
		sc.in.loop.End(&sc.Scope)
		sc.in.wake()
	}()
	return sc.loop(ctx, first, w, until, giveUp)
}

func (sc *scope) loop(ctx context.Context, c callback, w *wait, until,
	giveUp <-chan struct{}) error {
	if sc.event == sc {
		defer sc.startOutward(errNeverLeft)
	}
	for more := true; ; {
		for more {
			if c.export != "" {
				if err := sc.run(ctx, c, w); err != nil {
					return err
				}
			}
			// An event ends as soon as it can. Otherwise a chain of timers could hold its reply.
			if w = nil; closed(until) {
				break
			}
			c, more = sc.next(until != nil)
		}
		over := until == nil || closed(until)
		if over && (sc.event != sc || len(sc.outward) == 0) {
			return nil
		}
		if err := sc.pause(ctx, over, until, giveUp); err != nil || over {
			return err
		}
		c, more = sc.next(true)
	}
}

var errNeverLeft = errors.New("the request was not sent, because its event has ended")

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// run runs one step, and begins what it has noted.
func (sc *scope) run(ctx context.Context, c callback, w *wait) error {
	s := &step{ctx: ctx, in: sc.in, sc: sc}
	err := s.run(c, w)
	// What has awaited a write goes on before all else, as if the write had answered within the
	// step.
	for err == nil && s.waitsForRoom != 0 {
		c = sc.makeRoom(ctx, s.waitsForRoom)
		s = &step{ctx: ctx, in: sc.in, sc: sc, sections: s.sections}
		err = s.run(c, nil)
	}
	for i := 0; err == nil && i < len(s.sections); i++ {
		err = sc.section(ctx, s.sections[i])
	}
	return err
}

// run is scope.run without the sections.
func (s *step) run(c callback, w *wait) error {
	in := s.in
	defer s.dropCalls()
	defer s.sent.release()
	c.decodeHeld()
	if err := s.runInIsolate(c, w); err != nil {
		return in.failed(err)
	}
	if s.abort == nil {
		s.abort = s.commitDeferred()
	}
	if s.abort != nil { // Abort ends the goroutine, so it must not run within the engine
		in.end(s.abort)
		in.object.state.Abort(s.abort)
	}
	if s.began != 0 {
		in.armTimers()
	}
	if len(s.sent.changed)+len(s.sent.actions) > 0 {
		if err := s.flushSockets(); err != nil {
			return err
		}
	}
	s.startCalls()
	return nil
}

// failed returns the error of an event whose instance has ended. If its isolate has ended it, the
// object is reset: the event's writes may be half of what its step meant to write.
//
// An isolate also closes after its last instance was replaced. That must not reset the object, and
// neither must an event of an earlier instance: the calls of the new one would fail.
func (in *instance) failed(why error) error {
	cause := context.Cause(in.iso.life)
	if in.object == nil || !errors.Is(why, cause) {
		return why
	}
	blameless := in != in.iso.culprit.Load()
	if in == in.object.in {
		in.object.host.Break(brokenText(cause), blameless)
	}
	e := &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun, Reset: true,
		Message: brokenText(cause)}
	if blameless {
		return in.object.excuse(*e)
	}
	return e
}

func (sc *scope) startOutward(err error) {
	for _, start := range sc.event.outward {
		go start(err)
	}
	sc.event.outward = nil
}

// pause starts what may leave, and waits for the scope's next callback unless over is set. Other
// events of the object run meanwhile, except in a critical section.
func (sc *scope) pause(ctx context.Context, over bool, until, giveUp <-chan struct{}) error {
	in := sc.in
	block := func(ctx context.Context) error {
		if !sc.inTx { // the writes before it are not durable
			sc.startOutward(nil)
		}
		if over {
			return nil
		}
		select {
		case <-sc.news:
		case <-until:
		case <-giveUp:
			return errGaveUp
		case <-in.life.Done():
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		return nil
	}
	var err error
	if o := in.object; o == nil || sc.inTx {
		err = block(ctx)
	} else {
		if len(sc.event.outward) > 0 { // Await alone does not look at the lease
			err = o.host.Check(ctx)
		}
		if err == nil {
			sc.event.written = written{} // Await submits the batch
			err = o.state.Await(ctx, block)
		}
	}
	if err == nil && in.life.Err() != nil && !closed(until) && !over {
		err = in.failed(context.Cause(in.life))
	}
	return err
}
