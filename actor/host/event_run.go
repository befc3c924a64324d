package host

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/host/internal/ledger"
	"github.com/ringfence/ringfence/actor/host/internal/results"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/cause"
	"github.com/ringfence/ringfence/actor/internal/cpu"
	"github.com/ringfence/ringfence/actor/internal/event"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/store/shard"
)

// run is an event on its way through the host. It is also the context that the event's code is
// given. As a context it allocates nothing until Done is called.
type run struct {
	tenure.Event
	call   *Call
	kind   kind
	class  *class
	method *method // nil unless a method is called
	s      *ownedShard
	lane   atomic.Pointer[Lane] // the lane whose goroutine runs the event; nil if another one does
	trace  *trace               // nil unless the event is traced
	notes  atomic.Pointer[notes]
	share  atomic.Pointer[results.Share] // nil unless its result is large, or expected to be
	start  time.Duration                 // when its code began, by Host.clock
	took   atomic.Int64                  // run time of its code; 0 until that has ended
	a      *tenure.Activation
	b      *instance // nil until the activation has one
	res    Result

	slot        *slot         // of the limiter; nil unless the event is on probation
	onProbation bool          // the shard's log says that the event runs on probation
	proved      bool          // at the start, the lease was valid by the clock
	interest    tail.Interest // of the tails, when the event arrived
	fate        fate          // guarded by mu until the event is over
	deeds       atomic.Uint32 // what the event has done: hasDeleted and others
	number      atomic.Uint32 // see Event; 0 until it is asked for

	mu          sync.Mutex
	over        bool  // the code has returned, and can no longer use storage
	unconfirmed bool  // no reply waits for the event's last batch
	depth       uint8 // nesting of critical sections, at most maxSections
	untimed     uint8 // counts the beginnings and ends of untimed work: see Untimed
	// back is closed when the event has the turn again. It is nil if nothing waits for that.
	back        chan struct{}
	attempt     *ledger.Attempt // nil until a method with an idempotency key begins
	pending     batch.Pending
	large       *largeEvent            // nil unless the event has proved large
	box         atomic.Pointer[outbox] // the event's socket operations; nil if none
	inner       context.Context        // made by the first Done
	cancelInner context.CancelFunc
}

// The bits of run.deeds.
const (
	hasDeleted   uint32 = 1 << iota // see limit.Growth.Deletes
	hasRewritten                    // see limit.Growth.Rewrites
	wasDenied                       // storage has refused the event, because the lease was over
	wentOutside                     // and has released the turn; cleared when it is back
	isLarge                         // run.large is set
	runsCode                        // the host's own reads are over: see instance.cut
	postpones                       // see instance.Postpone
	isEnding                        // see endPostponing
	foundedUnit                     // the bits from here on: see spacing.noteConstructed
)

func (r *run) isOutside() bool { return r.deeds.Load()&wentOutside != 0 }

// ending is how the code of an event ended.
type ending uint8

const (
	notEnded          ending = iota // it has not ended
	returned                        // by itself, with or without an error
	skipped                         // the code did not begin
	constructorFailed               // the constructor failed or aborted
	resetting                       // a panic, an Abort, or writes that could not be submitted
	retired                         // the event needs a new activation, for an expiry or a deletion
)

func (r *run) fail(e ending, err *actor.Error) ending {
	if err.Object.IsZero() {
		err.Object = r.Object
	}
	if e == constructorFailed {
		// The error came from the constructor, so the method did not run.
		err.Outcome = actor.DidNotRun
	}
	if e == skipped && err.Code == actor.CodeMoved && err.Outcome == actor.DidNotRun {
		// The lease ended while the host read for the event. The next owner can run it.
		err = r.s.h.elsewhere(r.Object, moving)
	}
	r.res = Result{Err: err}
	return e
}

// exec runs the code of the event. If the code ends its goroutine, as Abort does, exec does not
// return, and another goroutine continues with the activation.
func (r *run) exec() (e ending) {
	var pass *cpu.Pass
	refusal := r.awaitResultRoom(false)
	if refusal == nil {
		pass, refusal = r.awaitCPU()
	}
	defer pass.End()
	r.codeBegins()
	if refusal != nil {
		return r.fail(skipped, refusal)
	}
	done := false
	defer func() {
		if r.b != nil { // activate has counted the event as started
			r.s.h.counts.ended.Add(1)
		}
		if done {
			return
		}
		kind := resetting
		if r.b == nil || !r.b.constructed() {
			kind = constructorFailed
		}
		err := &actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran, Remote: true, Reset: true,
			Message: "the class's code ended its goroutine"}
		p := recover()
		if p != nil {
			err = r.panicked(p)
		}
		e = r.fail(kind, err)
		if kind == constructorFailed {
			r.noteConstructor(err)
		}
		if p != nil {
			return
		}
		go func() {
			if a, next := r.s.end(r, e); next != nil {
				r.s.h.spawn(a, next)
			}
		}()
	}()
	e = r.body()
	done = true
	return e
}

func (r *run) panicked(p any) *actor.Error {
	stack := debug.Stack()
	r.notePanic(stack)
	r.s.h.log.Error("the class's code panicked; the object is reset", "object", r.root(),
		"method", r.calledName(), "panic", p, "stack", string(stack), traceAttr(r.findContext()))
	return &actor.Error{Code: actor.CodePanic, Outcome: actor.Ran, Remote: true, Reset: true,
		Message: fmt.Sprintf("the object's code panicked: %v", p)}
}

func (r *run) body() ending {
	var f findings
	f.readAtStart(r)
	if e := r.admit(&f); e != notEnded {
		return e
	}
	return r.guardDeadline(r.kind.execute(r))
}

// activate runs the constructor if the activation has no instance yet. It returns notEnded if the
// event may continue, and otherwise how the event ended.
func (r *run) activate() ending {
	isNew := instanceOf(r.a).stage.Load() == isNew
	var f findings
	if isNew {
		f.readForConstructor(r)
		if e := r.admit(&f); e != notEnded {
			return e
		}
	}
	r.s.h.counts.started.Add(1)
	if isNew {
		if err := r.construct(f.version); err != nil {
			r.noteConstructor(err)
			return r.fail(constructorFailed, err)
		}
		if r.expired() { // the constructor's writes and the activation stay
			return r.fail(returned, lateError(r.Object))
		}
	}
	// The constructor waits for a call that has come back to this object.
	if r.b = instanceOf(r.a); !r.b.constructed() {
		return r.fail(skipped, r.call.cycle())
	}
	r.deeds.Or(runsCode)
	return notEnded
}

// awaitLease returns nil as soon as the lease is valid.
func (r *run) awaitLease() error {
	if r.s.lease.Valid() {
		r.proved = r.s.lease.Proves()
		return nil
	}
	r.waits()
	r.s.mu.Lock()
	r.s.t.BeginLeaseWait()
	r.s.mu.Unlock()
	err := r.s.lease.Check(r)
	r.s.mu.Lock()
	r.s.t.EndLeaseWait(&r.Event)
	r.s.mu.Unlock()
	var why *shard.MovedError
	switch {
	case err == nil:
		r.proved = r.s.lease.Proves()
		r.regainCPU()
		return nil
	case errors.As(err, &why):
		r.s.lose(why)
		return r.s.h.elsewhere(r.Object, moving)
	}
	return waited(r.Object, err, actor.DidNotRun, "waiting for the owner's lease")
}

func (r *run) expired() bool {
	return !r.call.Deadline.IsZero() && time.Until(r.call.Deadline) <= 0
}

// callersDeadline reports whether the deadline of ctx is that of r's caller, and has passed.
func (r *run) callersDeadline(ctx context.Context) bool {
	at, ok := ctx.Deadline()
	return ok && r.expired() && !at.Before(r.call.Deadline)
}

// remaining returns how long the event may wait until the lease accepts its batch.
func (r *run) remaining() time.Duration {
	limit := r.s.h.opts.CommitTimeout
	// No caller waits for a message, whose method may have waited for room beyond its deadline. A
	// large event that has come so far must not fail for that either.
	_, isMessage := r.kind.(*messageEvent)
	if !isMessage && !r.isLarge() && !r.call.Deadline.IsZero() {
		limit = min(limit, time.Until(r.call.Deadline))
	}
	return limit
}

func lateError(id actor.ID) *actor.Error {
	return refused(actor.CodeDeadline, id, "the deadline passed before the event could start")
}

// seal closes storage to the event's code, and returns what the event has written.
func (r *run) seal(e ending) []shard.Write {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.over = true
	if r.cancelInner != nil {
		r.cancelInner()
	}
	r.pending.Rollback()
	if e == returned && r.fate != writesDropped { // those may include the upgrade of the state
		r.keepVersion()
	}
	r.unconfirmed = !r.pending.Gates && r.attempt == nil
	size := r.pending.Bytes()
	ws := r.pending.Drain()
	r.wrote(ws)
	if e == returned {
		ws = r.remember(ws, size)
	}
	return ws
}

func (r *run) cancel() {
	r.Done()
	r.cancelInner()
}

// The methods of context.Context.

type runKey struct{}

func (r *run) Deadline() (time.Time, bool) { return r.call.Deadline, !r.call.Deadline.IsZero() }

func (r *run) Done() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.inner == nil {
		if r.call.Deadline.IsZero() {
			r.inner, r.cancelInner = context.WithCancel(context.Background())
		} else {
			r.inner, r.cancelInner = context.WithDeadline(context.Background(), r.call.Deadline)
		}
		if r.over {
			r.cancelInner()
		}
	}
	return r.inner.Done()
}

func (r *run) Err() error {
	r.mu.Lock()
	inner, over := r.inner, r.over
	r.mu.Unlock()
	switch {
	case inner != nil:
		return inner.Err()
	case r.expired():
		return context.DeadlineExceeded
	case over:
		return context.Canceled
	}
	return nil
}

func (r *run) Value(key any) any {
	switch key {
	case runKey{}:
		return r
	case event.CallerKey{}:
		return r.call.Caller
	case cause.Key{}:
		return r.findCause()
	case seam.DiskKey{}:
		return spacing{r}
	case seam.ResultKey{}:
		return resultRoom{r}
	case seam.ExportKey{}:
		return r.s.exported.Load()
	case seam.PassedKey{}:
		if c, ok := r.call.Order.(*nestedCall); ok {
			return c.passed
		}
	case tracing.Key{}:
		return r.findContext()
	}
	return nil
}

// AfterFunc saves the context package one goroutine per derived context.
func (r *run) AfterFunc(f func()) (stop func() bool) {
	r.Done()
	return context.AfterFunc(r.inner, f)
}
