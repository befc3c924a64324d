package js

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// A loader runs code that a Worker passes to it. That code is a Program outside the table, with at
// most one isolate, in a confined child. Go keeps the code while a stub, a call or the cache needs
// it, so a child may close whenever it is idle: the next call starts another.
//
//	loader_funcs.go    what runtime/loader.js calls
//	loader_child.go    starting a child, and its failures
//	loader_call.go     the use of an entrypoint, and its limits
//	loader_log.go      the lines of loaded code
//	loader_tail.go     the field tails

// loaders is the state of all loader bindings. Runtime.mu guards it.
type loaders struct {
	places    int // for children
	startup   loader.Startup
	cache     loader.Cache[loadedID, *loadedWorker]
	throttles map[string]*lineThrottle // by the name of the loading Worker
	freed     chan struct{}            // closed when a child may have left; nil if nobody waits

	started, failed, refused uint64 // children
}

// loadedID is what get names. Another binding or version has other Workers under the same IDs.
type loadedID struct {
	host        *program.Program
	binding, id string
}

// loadedWorker is the code of one load, or of one ID.
type loadedWorker struct {
	rt    *Runtime
	host  *program.Program // has loaded it
	id    loadedID         // zero for load
	lines *lineThrottle

	ready   chan struct{} // closed once err, or the three fields after it, are set
	err     error
	program *program.Program
	code    *loader.Code
	grants  *grants

	stacks atomic.Pointer[stacks] // nil until a child has joined the modules

	// Runtime.mu guards the rest.
	stubs, holds int
	isCached     bool
	size         int // charged to the budget
	// creator is the instance that has called load, until another one uses the stub. An engine may
	// collect a stub late or never, so the child goes with its creator.
	creator      *instance
	unwatch      func() bool // stops watching creator; nil for an ID
	hasCollected bool        // see sweepLoaded
}

// loadedOf returns nil for deployed code.
func loadedOf(p *program.Program) *loadedWorker {
	w, _ := p.Loaded.(*loadedWorker)
	return w
}

// hostOf returns the deployed Program that is responsible for p: its loader's, or else p itself.
func hostOf(p *program.Program) *program.Program {
	if w := loadedOf(p); w != nil {
		return w.host
	}
	return p
}

// adoptLoaded completes a new version if it is one of loaded code.
func (v *version) adoptLoaded() {
	if w := loadedOf(v.Program); w != nil {
		v.loaded = w
		v.grants = w.grants
		v.stacks = w.viewStacks()
	}
}

// loadedHold keeps a loaded Worker from being forgotten.
type loadedHold struct {
	worker     *loadedWorker
	isReleased bool // guarded by Runtime.mu
}

var errNoLoadedWorker = engine.Throw("TypeError", "the value is not a loaded Worker")

// holdLoaded returns a hold for the handle of a stub. It does not wait. The caller must release it.
func (s *step) holdLoaded(handle any) (*loadedHold, error) {
	stub := findLoadedStub(engine.Args{handle}.Native(0))
	if stub == nil {
		return nil, errNoLoadedWorker
	}
	return stub.worker.hold(s.in), nil
}

func (w *loadedWorker) hold(user *instance) *loadedHold {
	w.rt.mu.Lock()
	defer w.rt.mu.Unlock()
	w.holds++
	if user != w.creator {
		w.creator = nil
	}
	return &loadedHold{worker: w}
}

// await returns the Program once the callback of get has supplied its code.
func (h *loadedHold) await(ctx context.Context) (*program.Program, error) {
	select {
	case <-h.worker.ready:
		return h.worker.program, h.worker.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// release may be called more than once.
func (h *loadedHold) release() {
	w := h.worker
	w.rt.mu.Lock()
	defer w.rt.mu.Unlock()
	if !h.isReleased {
		h.isReleased = true
		w.holds--
		w.reviewLocked()
	}
}

// fail ends the wait for the code. The next get of the ID calls its own callback.
func (w *loadedWorker) fail(why error) {
	w.rt.mu.Lock()
	defer w.rt.mu.Unlock()
	if !closed(w.ready) {
		w.err = why
		close(w.ready)
		w.uncacheLocked()
	}
}

// supply ends the wait for the code.
func (w *loadedWorker) supply(code *loader.Code, g *grants) {
	// The name is one that no deployed Worker can have. So the code is another Worker to all that
	// compares names, and sees no secrets in exceptions.
	p := &program.Program{Worker: w.host.Worker + " (loaded code)", Version: w.host.Version,
		Created: w.host.Created, Code: code.Gather(), Compat: code.Compat,
		CPU:    loader.Limits{CPU: findStepLimit(w.host)}.Within(code.Limits).CPU,
		Engine: program.Sandbox, Loaded: w}

	w.rt.mu.Lock()
	defer w.rt.mu.Unlock()
	if closed(w.ready) {
		return
	}
	w.program, w.code, w.grants = p, code, g
	close(w.ready)
	w.chargeLocked(code.Size() + len(code.Env) + len(g.env))
}

// The remaining functions must be called with Runtime.mu held.

// openLoadedLocked returns the Worker of an ID, or a new one that waits for its code.
func (rt *Runtime) openLoadedLocked(in *instance, id loadedID) (_ *loadedWorker, isNew bool) {
	if w, ok := rt.loaders.cache.Get(id, rt.readClock()); ok {
		w.stubs++
		return w, false
	}

	host := in.iso.version.Program
	w := &loadedWorker{rt: rt, host: host, id: id, ready: make(chan struct{}), stubs: 1,
		lines: rt.findThrottleLocked(host.Worker), isCached: id != loadedID{} && !rt.closed}
	if id == (loadedID{}) {
		w.creator = in
		w.unwatch = context.AfterFunc(in.life, func() {
			rt.mu.Lock()
			defer rt.mu.Unlock()
			w.reviewLocked()
		})
	}
	w.chargeLocked(len(id.id))
	return w, true
}

// chargeLocked counts further bytes of the Worker in the budget and in the cache.
func (w *loadedWorker) chargeLocked(n int) {
	rt, cache := w.rt, &w.rt.loaders.cache
	w.size += n
	rt.budget.Add(budget.Programs, n)
	if w.isCached {
		cache.Put(w.id, w, w.host.Worker, w.size, rt.readClock())
	}

	limit := min(max(rt.budget.Limit()/16, 2*loader.MaxCode), 256<<20)
	for old, ok := cache.Excess(limit); ok; old, ok = cache.Excess(limit) {
		old.uncacheLocked()
	}
	w.reviewLocked()
}

func (w *loadedWorker) uncacheLocked() {
	if w.isCached {
		w.isCached = false
		w.rt.loaders.cache.Remove(w.id)
	}
	w.reviewLocked()
}

// isWantedLocked reports whether an idle child may get another call.
func (w *loadedWorker) isWantedLocked() bool {
	return w.holds > 0 || w.isCached ||
		w.stubs > 0 && (w.creator == nil || w.creator.life.Err() == nil)
}

// reviewLocked frees the child and the code, as far as nothing needs them.
func (w *loadedWorker) reviewLocked() {
	if v := w.rt.versions[w.program]; v != nil {
		w.rt.sweep(v)
	}
	if w.stubs+w.holds > 0 || w.isCached {
		return
	}

	w.rt.budget.Add(budget.Programs, -w.size)
	w.size = 0
	if w.unwatch != nil {
		w.unwatch()
	}
}

// keepLoadedLocked forgets the IDs of the versions that no longer run.
func (rt *Runtime) keepLoadedLocked() {
	for w := range rt.loaders.cache.All {
		if rt.closed || !rt.kept[w.host] {
			w.uncacheLocked()
		}
	}
	rt.keepThrottlesLocked()
}

// sweepLoadedLocked forgets the IDs that have long been unused, or all after the last isolate.
//
// An object may have dropped the stub of an idle child without its engine noticing. One collection
// finds that out.
func (rt *Runtime) sweepLoadedLocked(isLast bool) {
	now := rt.readClock()
	for w, usedAt := range rt.loaders.cache.All {
		v := rt.versions[w.program]
		if isLast || now-usedAt > isolateIdleTime && (v == nil || len(v.isolates) == 0) {
			w.uncacheLocked()
		}
	}

	for _, iso := range rt.listLoadedLocked() {
		w, idle := iso.version.loaded, now-time.Duration(iso.steppedAt.Load())
		if w.creator != nil && !w.hasCollected && iso.users == 0 && idle > sweepTime/2 {
			w.hasCollected = true
			w.creator.iso.collectSoon(true)
		}
	}
}
