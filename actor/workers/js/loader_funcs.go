package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
)

// loadedStub is the value of the engine.Native with which JavaScript holds a loaded Worker. The
// isolate's lock guards it.
type loadedStub struct {
	worker *loadedWorker
	// stopWaiting is not nil while this stub has to supply the code.
	stopWaiting func()
}

// loadedStubSize is more than the memory of a stub in Go. It makes an engine collect stubs before
// their code and their children have piled up.
const loadedStubSize = 16 << 10

var (
	errCallbackGone = engine.Throw("Error", "The request which initiated this dynamic worker load "+
		"has already completed.")
	errCallbackTime = engine.Throw("Error", "cannot load the Worker: the callback of get has not "+
		"returned its code within %.0f minutes", callTime.Minutes())
)

// findLoadedStub returns nil unless n is the handle of a loaded Worker.
func findLoadedStub(n *engine.Native) *loadedStub {
	if n == nil {
		return nil
	}
	stub, _ := n.Value.(*loadedStub)
	return stub
}

// openWorker returns the handle of a loaded Worker. Its entrypoints name it by the number a[0].
func (s *step) openWorker(a engine.Args) (any, error) {
	iso, rt, number := s.in.iso, s.in.iso.rt, a.Int(0)
	if iso.version.loaded != nil {
		return nil, errNoLoadedWorker
	}
	var id loadedID
	if text, ok := a.Any(2).(string); ok {
		id = loadedID{iso.version.Program, a.Text(1), text}
	}

	rt.mu.Lock()
	w, isNew := rt.openLoadedLocked(s.in, id)
	rt.mu.Unlock()

	stub := &loadedStub{worker: w}
	if isNew {
		stub.stopWaiting = w.awaitCode(s.in)
	}
	if iso.loadedWorkers == nil {
		iso.loadedWorkers = map[int]*loadedWorker{}
	}
	iso.loadedWorkers[number] = w

	return &engine.Native{Value: stub, Size: loadedStubSize, Free: func() {
		delete(iso.loadedWorkers, number)
		if stub.endWait() { // nothing is left that could supply the code
			w.fail(errCallbackGone)
		}

		rt.mu.Lock()
		defer rt.mu.Unlock()
		w.stubs--
		w.reviewLocked()
	}}, nil
}

// awaitCode fails the Worker if an instance ends, or takes too long, before stop is called. Other
// requests may be waiting for the same ID.
func (w *loadedWorker) awaitCode(from *instance) (stop func()) {
	unwatch := context.AfterFunc(from.life, func() { w.fail(errCallbackGone) })
	late := time.AfterFunc(callTime, func() { w.fail(errCallbackTime) })
	return func() {
		unwatch()
		late.Stop()
	}
}

// endWait reports whether the stub had to supply the code.
func (stub *loadedStub) endWait() bool {
	if stub == nil || stub.stopWaiting == nil {
		return false
	}
	stub.stopWaiting()
	stub.stopWaiting = nil
	return true
}

func (s *step) needsCode(a engine.Args) (any, error) {
	stub := findLoadedStub(a.Native(0))
	return stub != nil && stub.stopWaiting != nil, nil
}

func (s *step) failCode(a engine.Args) (any, error) {
	if stub := findLoadedStub(a.Native(0)); stub.endWait() {
		stub.worker.fail(s.in.iso.version.thrown(a, 1).failure())
	}
	return nil, nil
}

func (s *step) supplyCode(a engine.Args) (any, error) {
	iso, handle := s.in.iso, a.Native(0)
	stub := findLoadedStub(handle)
	if stub == nil || stub.stopWaiting == nil {
		return nil, errNoLoadedWorker
	}

	code, out := readCode(a.List(1))
	if r := code.Check(time.Now()); r != nil {
		return nil, engine.Throw(r.Name, "%s", r.Message)
	}
	for _, name := range code.Compat.Flags {
		if err := code.Compat.CheckFlag(name); err != nil {
			_, _ = iso.notice(engine.Args{"In loaded code, " + err.Error()}) // it never fails
		}
	}

	size := code.Size() + len(code.Env)
	if size > budget.Small && size > iso.rt.budget.Room() {
		return nil, iso.rt.budget.Refuse(budget.Programs)
	}
	if err := handle.Grow(loadedStubSize + size); err != nil {
		return nil, err
	}
	w := stub.worker
	g, err := newGrants(w.host, code.Env, out)
	if err != nil {
		return nil, err
	}

	stub.endWait()
	if w.id == (loadedID{}) {
		w.supply(code, g)
		return nil, nil
	}
	// Others use the code of an ID, and could learn from it of a write that is lost later.
	s.leave(func(err error) {
		if err != nil {
			w.fail(err)
		} else {
			w.supply(code, g)
		}
	})
	return nil, nil
}

// readCode reads a LoadedCode of runtime/border.d.ts.
func readCode(a engine.Args) (*loader.Code, outbound) {
	code := &loader.Code{Compat: compat.Settings{Date: a.Text(0), Flags: texts(a.List(1))},
		Main: a.Text(2), Env: a.Bytes(4), Tails: texts(a.List(6)),
		Limits: newLimits(a.List(7).Int(0), a.List(7).Int(1))}
	for all, i := a.List(3), 0; i < len(all); i++ {
		m := all.List(i)
		code.Modules = append(code.Modules,
			loader.Module{Name: m.Text(0), Kind: m.Text(1), Source: bodyOf(m.Any(2))})
	}
	return code, outbound{none: a.Any(5) == nil, service: a.Text(5)}
}

func newLimits(millis, subRequests int) loader.Limits {
	return loader.Limits{CPU: time.Duration(millis) * time.Millisecond, SubRequests: subRequests}
}

// allowsExperiments reports whether the Worker may pass allowExperimental.
func (s *step) allowsExperiments(engine.Args) (any, error) {
	return s.in.iso.version.Compat.Has("experimental"), nil
}
