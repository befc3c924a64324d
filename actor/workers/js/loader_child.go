package js

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/go-sourcemap/sourcemap"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// childWait is how long a call waits for a place among the children.
	childWait = 10 * time.Second
	// facetPause is how often such a call looks for facets that have become idle.
	facetPause = 100 * time.Millisecond
	// maxLoadedMap bounds the source map that the node parses. Larger code has unmapped stacks.
	maxLoadedMap = 2 << 20
)

var errTooManyLoaded = &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun,
	Retryable: true, Overloaded: true, RetryAfter: time.Second,
	Message: "cannot start the loaded Worker: too many others are running in this process; run " +
		"fewer at once, read or cancel their responses, abort facets that are no longer needed, " +
		"or add nodes"}

// acquire is Runtime.acquire for loaded code. It may wait for a place. req may be nil.
func (w *loadedWorker) acquire(req *Request) (*isolate, error) {
	rt, life := w.rt, context.Background()
	if req != nil && req.service != nil {
		life = req.service.caller.life
	}
	if iso, _, err := w.tryAcquire(rt.budget.Room() > 0); iso != nil || err != nil {
		return iso, err
	}

	if err := rt.budget.WaitRoom(life, 1); err != nil {
		return nil, err
	}
	late := time.NewTimer(childWait)
	defer late.Stop()
	for {
		iso, freed, err := w.tryAcquire(true)
		if iso != nil || err != nil {
			return iso, err
		}
		if w.evictLoadedFacets() || w.evictLoadedTimers() {
			continue
		}

		select {
		case <-freed:
		case <-time.After(facetPause):
		case <-life.Done():
			return nil, context.Cause(life)
		case <-late.C:
			rt.mu.Lock()
			defer rt.mu.Unlock()
			rt.loaders.refused++
			return nil, errTooManyLoaded
		}
	}
}

// tryAcquire returns the isolate, or else a channel that is closed when there may be a place.
func (w *loadedWorker) tryAcquire(mayStart bool) (*isolate, <-chan struct{}, error) {
	rt := w.rt
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.closed {
		return nil, nil, errClosed
	}

	v := rt.versions[w.program]
	if v != nil {
		rt.discardLost(v)
	}
	if v == nil || len(v.isolates) == 0 {
		if !mayStart || !rt.admitLoadedLocked(w.host.Worker) {
			if rt.loaders.freed == nil {
				rt.loaders.freed = make(chan struct{})
			}
			return nil, rt.loaders.freed, nil
		}
		v = rt.version(w.program)
		rt.chooseIsolate(v, group{})
		rt.loaders.started++
		rt.loaders.wakeLocked() // other calls of this Worker need no place now
	}

	iso := v.isolates[0]
	iso.users++
	iso.hasServed = true
	return iso, nil, nil
}

// admitLoadedLocked reports whether a Worker may start a child, and closes idle ones to make room.
func (rt *Runtime) admitLoadedLocked(worker string) bool {
	all := rt.listLoadedLocked()
	children := make([]loader.Child, len(all))
	for i, iso := range all {
		children[i] = loader.Child{Owner: iso.version.loaded.host.Worker, Idle: iso.users == 0,
			UsedAt: time.Duration(iso.steppedAt.Load())}
	}

	closing, ok := loader.Admit(children, worker, rt.loaders.places)
	for _, i := range closing {
		rt.discardIdle(all[i])
	}
	return ok
}

func (rt *Runtime) listLoadedLocked() (all []*isolate) {
	for _, v := range rt.versions {
		if v.loaded != nil {
			all = append(all, v.isolates...)
		}
	}
	return all
}

// wakeLocked lets the calls that wait for a place try again.
func (l *loaders) wakeLocked() {
	if l.freed != nil {
		close(l.freed)
		l.freed = nil
	}
}

// listLoaded returns what only loaded code is configured with, in the form of listExternal.
func (v *version) listLoaded() []any {
	w := v.loaded
	if w == nil {
		return nil
	}
	return []any{[]any{"", "loaded", []any{w.grants.env, len(w.code.Tails) > 0,
		v.Compat.Has("allow_eval_during_startup")}}}
}

// findMain returns the version's module. That of loaded code is joined in its child, where a parser
// that crashes or takes long hurts nobody else. Call it with the isolate's lock held.
func (iso *isolate) findMain() (*engine.Module, error) {
	w := iso.version.loaded
	if w == nil {
		return iso.version.module, nil
	}

	modules := make([]any, len(w.code.Modules))
	for i, m := range w.code.Modules {
		modules[i] = []any{m.Name, cmp.Or(m.Kind, "js"), m.Source}
	}
	result, err := iso.vm.Run(loadTime, "join", w.code.Main, modules)
	if e, ok := errors.AsType[*engine.Exception](err); ok { // its message begins with its own name
		return nil, &engine.Exception{Text: strings.TrimPrefix(e.Text, "Error: ")}
	} else if err != nil {
		return nil, err
	}

	joined := engine.Args{result}.List(0)
	sourceMap := joined.Bytes(1)
	if len(sourceMap) <= maxLoadedMap && w.stacks.CompareAndSwap(nil, newStacks(sourceMap)) {
		w.rt.mu.Lock()
		defer w.rt.mu.Unlock()
		w.chargeLocked(4 * len(sourceMap))
	}
	return &engine.Module{Name: bundleName, Source: joined.Bytes(0)}, nil
}

var errSlowStartup = &engine.Thrown{Name: "Error",
	Message: "Script startup exceeded CPU time limit."}

// importMain runs the top level of the version. Call it with the isolate's lock held.
func (iso *isolate) importMain(main *engine.Module) (exports any, err error) {
	rt := iso.rt
	if iso.version.loaded == nil {
		return iso.vm.Import(loadTime, main, "loaded")
	}

	rt.mu.Lock()
	limits := rt.loaders.startup
	rt.mu.Unlock()
	began, wasLate := rt.readClock(), false
	iso.isLate = func() bool {
		wasLate = limits.IsLate(rt.readClock()-began, iso.vm.Spent())
		return wasLate
	}
	defer func() { iso.isLate = nil }()

	exports, err = iso.vm.Import(limits.FindCPU(len(main.Source)), main, "loaded")
	if wasLate || errors.Is(err, engine.ErrTime) {
		return nil, errSlowStartup
	}
	return exports, err
}

// viewStacks returns stacks that are mapped once a child has joined the modules.
func (w *loadedWorker) viewStacks() *stacks {
	return &stacks{func() *sourcemap.Consumer {
		if s := w.stacks.Load(); s != nil {
			return s.source()
		}
		return nil
	}}
}

// failStart returns the exception for code that does not load. The next get of its ID may bring
// better code.
func (iso *isolate) failStart(err error) error {
	if iso.life.Err() != nil { // it was closed, which is no fault of the code
		return context.Cause(iso.life)
	}

	v, w := iso.version, iso.version.loaded
	w.rt.mu.Lock()
	w.rt.loaders.failed++
	w.uncacheLocked()
	w.rt.mu.Unlock()

	text := cmp.Or(explainLoadedBreak(err), err.Error())
	if e, ok := errors.AsType[*engine.Exception](err); ok {
		text = "Uncaught " + v.stacks.after(e.Text, e.Stack)
	} else if err == errSlowStartup {
		text = errSlowStartup.Message
	}
	return engine.Throw("Error", "Failed to start Worker:\n%s", v.redactor.Replace(text))
}

// explainLoadedBreak returns "" unless the code has exceeded a limit. The texts for its own limits
// are workerd's.
func explainLoadedBreak(err error) string {
	switch {
	case errors.Is(err, engine.ErrTime):
		return "Worker exceeded CPU time limit."
	case errors.Is(err, errOverdrawn):
		return "cannot give the loaded Worker more memory: its half of --workers-budget is used " +
			"up; run fewer at once, or raise the budget"
	case errors.Is(err, engine.ErrMemory):
		return "Worker exceeded memory limit."
	}
	return ""
}

// noteLoadedBreak is noteBreak for loaded code. Such code is expected to fail, so nothing counts
// against the Worker that has loaded it, and none of its routes or objects becomes a suspect.
func (iso *isolate) noteLoadedBreak(in *instance, err error) {
	if !errors.Is(err, engine.ErrLost) {
		iso.culprit.Store(iso.findCulprit(in, err))
	}
	if errors.Is(err, errOverdrawn) {
		_ = iso.rt.budget.Refuse(budget.Isolates) // counts it
	}
	iso.write(slog.LevelWarn, "its process has ended: "+err.Error())

	iso.rt.mu.Lock()
	defer iso.rt.mu.Unlock()
	iso.rt.loaders.failed++
}

// findRoom returns the room in the budget as place.Heap.Overdraws takes it. Loaded code must stop
// growing before any deployed code has to.
func (iso *isolate) findRoom() int {
	if iso.version.loaded != nil {
		return min(iso.rt.budget.Room(), iso.rt.makeLoadedRoom()) - iso.rt.cfg.Memory
	}
	return iso.rt.budget.Room()
}

// makeLoadedRoom returns what is left of the half of the budget that loaded code may have, and
// closes idle children if that is used up. Busy children cannot be evicted, so without this bound
// they could keep all deployed code waiting for memory.
func (rt *Runtime) makeLoadedRoom() int {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	all, room := rt.listLoadedLocked(), rt.budget.Limit()/2
	for _, iso := range all {
		room -= int(iso.memory.inBudget.Load())
	}

	for _, iso := range all {
		if room < 0 && iso.users == 0 {
			room += int(iso.memory.inBudget.Load())
			rt.discardIdle(iso)
		}
	}
	return room
}

// countLoadedLocked adds the figures of loaders.
func (rt *Runtime) countLoadedLocked(s *program.Isolates) {
	s.Loaded = len(rt.listLoadedLocked())
	s.Loads, s.LoadsFailed = rt.loaders.started, rt.loaders.failed
	s.LoadsRefused = rt.loaders.refused
}
