package js

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
	"github.com/ringfence/ringfence/actor/workers/js/internal/sandbox"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// An isolate in the sandbox is a confined child process, which ends with it. Starting one takes
// longer than loading code, so a process whose Workers bind a loader keeps some ready.

// maxReady is how many children wait for code.
const maxReady = 3

// sandboxes has the ready children. Runtime.mu guards the plain fields.
type sandboxes struct {
	ready     []*process.Child
	isWanted  bool // a kept Program binds a loader
	isFilling bool // fillReady runs

	isConfined atomic.Bool // a child has confined itself
	warning    sync.Once
}

// CheckSandbox returns nil if loaded code can be confined here, and otherwise the cause and the
// remedy. It ignores Config.Unconfined. Until it has succeeded once, it starts a process.
func (rt *Runtime) CheckSandbox() error {
	if rt.sandboxes.isConfined.Load() {
		return nil
	}
	p, unconfined, err := sandbox.Start(sandboxName)
	if err != nil {
		return err
	}
	p.Close()
	rt.sandboxes.isConfined.Store(unconfined == nil)
	return unconfined
}

var sandboxFuncNames = sync.OnceValue(func() []string {
	return slices.Collect(maps.Keys(sandboxFuncs(nil)))
})

func (iso *isolate) useSandbox(cfg *engine.Config) {
	cfg.Sandbox = iso.rt.takeSandbox
	if childSize > 0 {
		cfg.Occupied = iso.chargeOverhead
	}
	for _, name := range sandboxFuncNames() {
		if name != "now" || !timeIsVirtual() { // a child has only the real time
			delete(cfg.Funcs, name)
		}
	}
}

// takeSandbox returns a child that has never had code. If none is ready, it starts one.
func (rt *Runtime) takeSandbox() (*process.Child, error) {
	if p := rt.takeReady(); p != nil {
		return p, nil
	}
	return rt.startSandbox()
}

func (rt *Runtime) takeReady() *process.Child {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	s := &rt.sandboxes
	s.isWanted = s.isWanted || rt.kept == nil // such a Runtime learns of a loader only by its use
	rt.dropReady((*process.Child).Exited)
	defer rt.reviewReady()
	if len(s.ready) == 0 {
		return nil
	}

	p := s.ready[0]
	s.ready = slices.Delete(s.ready, 0, 1)
	rt.budget.Add(budget.Isolates, -childSize) // its isolate is charged from now on
	return p
}

func (rt *Runtime) startSandbox() (*process.Child, error) {
	p, unconfined, err := sandbox.Start(sandboxName)
	switch {
	case err != nil:
		return nil, err
	case unconfined == nil:
		rt.sandboxes.isConfined.Store(true)
	case !rt.cfg.Unconfined:
		p.Close()
		return nil, unconfined
	default:
		rt.sandboxes.warning.Do(func() {
			rt.cfg.Logger.Warn("loaded code runs without a sandbox", "error", unconfined,
				"advice", "load only code that you trust")
		})
	}

	if err := engine.Prepare(p, runtimeModule("main.js"), findModule); err != nil {
		p.Close()
		return nil, fmt.Errorf("cannot start a sandbox: %w", err)
	}
	return p, nil
}

// fillReady starts one child after another, so that it takes at most one CPU from the loads.
func (rt *Runtime) fillReady() {
	s := &rt.sandboxes
	for isShort := true; isShort; {
		p, err := rt.startSandbox() // the next load reports an error, and tries again

		rt.mu.Lock()
		if err == nil {
			s.ready = append(s.ready, p)
			rt.budget.Add(budget.Isolates, childSize)
			rt.reviewReady()
		}
		isShort = err == nil && rt.needsReady()
		s.isFilling = isShort
		rt.mu.Unlock()
	}
}

// The remaining functions must be called with Runtime.mu held.

// noteLoaders follows a change of the Programs that are kept.
func (rt *Runtime) noteLoaders(kept []*program.Program) {
	rt.sandboxes.isWanted = slices.ContainsFunc(kept, func(p *program.Program) bool {
		return slices.ContainsFunc(p.Local, func(b binding.Binding) bool {
			return b.Kind == binding.Loader
		})
	})
	rt.reviewReady()
}

// mayKeepReady reports whether ready children are of use, and take nothing that work could need,
// even if they took more bytes.
func (rt *Runtime) mayKeepReady(more int) bool {
	return rt.sandboxes.isWanted && !rt.closed && childSize > 0 &&
		rt.budget.Room()-more > max(rt.budget.Limit()/4, 4*childSize)
}

func (rt *Runtime) needsReady() bool {
	return len(rt.sandboxes.ready) < maxReady && rt.mayKeepReady(childSize)
}

func (rt *Runtime) reviewReady() {
	s := &rt.sandboxes
	rt.dropReady(func(*process.Child) bool { return !rt.mayKeepReady(0) })
	if !s.isFilling && rt.needsReady() {
		s.isFilling = true
		go rt.fillReady()
	}
}

func (rt *Runtime) dropReady(isUnwanted func(*process.Child) bool) {
	rt.sandboxes.ready = slices.DeleteFunc(rt.sandboxes.ready, func(p *process.Child) bool {
		if !isUnwanted(p) {
			return false
		}
		go p.Close()
		rt.budget.Add(budget.Isolates, -childSize)
		return true
	})
}
