package js

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/order"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// instance is one JavaScript object, or one request to the stateless Worker. runtime/host.js calls
// it a context.
type instance struct {
	iso     *isolate
	number  int
	object  *object      // nil for a request
	request *request     // nil for an object
	logger  *slog.Logger // nil until an object logs
	guest   *guest       // nil unless it runs loaded code; set by its first step

	links        map[int]link            // see addLink
	serviceTurns map[string]*serviceTurn // the newest, by Worker; only steps use it
	sockets      socketTable
	work         instanceWork
	reviews      reviews
	facets       atomic.Pointer[facetTable] // nil until it uses one
	// resumes counts the steps from postResume that have not run. Guarded by owners.mu.
	resumes int

	share        atomic.Int64 // of the heap: see place.Heap
	moves, stays atomic.Bool  // see noteLongStep

	// life ends with the instance or its isolate. Its cause says why.
	life   context.Context
	cancel context.CancelCauseFunc
	ended  sync.Once

	usesSQL bool // it has run a statement. Guarded by the turn of its object
	hinted  hintedKeys

	mu      sync.Mutex // taken under the isolate's lock, never before
	loop    order.Loop[callback]
	timer   *time.Timer // for the loop's first timer
	born    time.Time   // timers count from it
	keeping bool        // keepAlive has set a timer
	refs    refTable
	calls   budget.Account
	window  *window     // nil until a call has a large argument
	unwatch func() bool // see object.own; nil for a request
}

// callback is what a step begins with: an export of runtime/main.js.
type callback struct {
	export  string
	args    []any
	trace   traceLabel
	lineage *lineage // nil: its step begins new work
	// wanted, if not nil, must not have ended when the isolate is free. Otherwise nothing runs.
	wanted context.Context
}

// newInstance returns an instance in an isolate that has loaded p, for o or else for req.
// The caller must call end.
func (rt *Runtime) newInstance(p *program.Program, o *object, req *Request) (*instance, error) {
	iso, err := rt.acquire(p, o, req)
	if err != nil {
		return nil, err
	}
	if err := iso.load(); err != nil {
		rt.release(iso, true)
		return nil, err
	}
	in := &instance{iso: iso, number: int(iso.numbers.Add(1)), object: o, born: time.Now(),
		calls: rt.budget.Account(budget.Calls)}
	in.life, in.cancel = context.WithCancelCause(iso.life)
	in.countRequest(1)
	return in, nil
}

// end ends the instance. Its events fail with why, and its timers and operations never complete.
func (in *instance) end(why error) {
	in.ended.Do(func() {
		in.cancel(why)
		in.mu.Lock()
		if in.timer != nil {
			in.timer.Stop()
		}
		if in.unwatch != nil {
			in.unwatch()
		}
		in.mu.Unlock()
		if o := in.object; o != nil {
			o.living.CompareAndSwap(in, nil)
		}
		in.cutWork(in.findCause())
		in.facets.Load().endAll(in.findCause())
		in.iso.leave(in)
		in.iso.owners.remove(in)
		in.uncountAfterDeliveries()
	})
}

// name names the instance in the process's log.
func (in *instance) name() string {
	if in.object == nil {
		return "a request"
	}
	return in.object.id.String()
}

// wake tells the scopes that have got a callback, and unlocks. nil stands for the task.
func (in *instance) wake(scopes ...*order.Scope[callback]) {
	for _, s := range scopes {
		if s != nil {
			s.Data.(*scope).signal()
		}
	}
	task := in.loop.NeedsTask()
	in.mu.Unlock()
	switch {
	case !task || in.life.Err() != nil:
	case in.object == nil:
		go func() { _ = in.runTask(in.life) }() // it fails only if the request has ended
	default:
		in.object.state.WaitUntil(func(ctx context.Context) error {
			return in.object.task(ctx, in)
		})
	}
}

// runTask runs the callbacks whose events have ended.
func (in *instance) runTask(ctx context.Context) error {
	sc := in.newScope(nil)
	in.mu.Lock()
	in.loop.BeginTask(&sc.Scope)
	in.mu.Unlock()
	defer func() {
		in.mu.Lock()
		in.loop.EndTask(&sc.Scope)
		in.wake()
	}()
	return sc.loop(ctx, callback{}, nil, nil, nil)
}

// operation is something that JavaScript has begun with begin in runtime/host.js.
type operation struct {
	sc     *scope
	number int
	trace  traceLabel
}

var errPending = engine.Throw("RangeError", "more than 10,000 timers and other operations are "+
	"pending; wait for some of them first")

// begin counts an operation. a are the arguments of its function, which begin with its number. The
// caller must call complete once.
func (s *step) begin(a engine.Args) (operation, error) {
	s.in.mu.Lock()
	defer s.in.mu.Unlock()
	if !s.in.loop.Begin() {
		return operation{}, errPending
	}
	if from := s.findLineage(); from != nil {
		if s.in.work.operations == nil {
			s.in.work.operations = map[int]*lineage{}
		}
		s.in.work.operations[a.Int(0)] = from
	}
	return operation{s.sc, a.Int(0), s.findLabel()}, nil
}

// complete settles the operation's promise in a later step. Any goroutine may call it.
func (op operation) complete(result any, err error) {
	in := op.sc.in
	c := op.settlement(result, err)
	in.mu.Lock()
	c.lineage = op.endLocked()
	in.wake(in.loop.Post(&op.sc.Scope, c))
}

// settlement returns the callback that settles the operation's promise.
func (op operation) settlement(result any, err error) callback {
	c := callback{"settle", []any{op.sc.in.number, op.number, true, result}, op.trace, nil, nil}
	if err != nil {
		c.args[2], c.args[3] = false, failureOf(err)
	}
	return c
}

// endLocked stops counting the operation, and returns its lineage. The instance's lock is held.
func (op operation) endLocked() *lineage {
	in := op.sc.in
	from := in.work.operations[op.number]
	delete(in.work.operations, op.number)
	in.loop.Complete()
	in.guest.endOperationLocked(op.number)
	return from
}
