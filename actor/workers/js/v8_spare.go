package js

import (
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
	v8 "github.com/ringfence/ringfence/actor/workers/js/internal/v8"
)

// Most of the time of a new isolate on V8 is the start of Node.js. So while a process has children,
// it keeps one more that has started, and has no code yet.

// spareDelay keeps the start of the spare from competing with the child that is needed now.
const spareDelay = time.Second

// spareChild is guarded by Runtime.mu.
type spareChild struct {
	process *process.Child // nil: there is none
	node    *v8.Node       // that runs it
	timer   *time.Timer    // not nil until the next one has started
}

// findYoung returns engine.Config.Young. No eviction frees that space, so in a small budget a few
// children would leave no room.
func (rt *Runtime) findYoung() int { return min(rt.cfg.Memory/4, rt.budget.Limit()/32) }

// takeSpare returns the spare or nil, and orders the next.
func (rt *Runtime) takeSpare(n *v8.Node) *process.Child {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	s := &rt.spare
	if s.timer == nil && childSize > 0 && !rt.closed {
		s.timer = time.AfterFunc(spareDelay, func() { rt.startSpare(n) })
	}
	if s.process != nil && (s.node != n || s.process.Exited()) {
		rt.dropSpare()
	}

	p := s.process
	if p != nil {
		s.process = nil
		rt.budget.Add(budget.Isolates, -childSize) // its isolate is charged from now on
	}
	return p
}

func (rt *Runtime) startSpare(n *v8.Node) {
	rt.mu.Lock()
	isWanted := rt.hasRoomForSpare()
	rt.mu.Unlock()

	var p *process.Child
	if isWanted {
		p, _ = n.Start(rt.cfg.Memory, rt.findYoung()) // the next isolate reports such an error
	}

	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.spare = spareChild{process: p, node: n}
	if p != nil {
		rt.budget.Add(budget.Isolates, childSize)
		rt.reviewSpare()
	}
}

// The remaining functions must be called with Runtime.mu held.

// hasRoomForSpare reports whether a spare is of use, and takes nothing that work could need.
func (rt *Runtime) hasRoomForSpare() bool {
	count := len(rt.listChildren())
	return !rt.closed && count > 0 && count < maxChildren &&
		rt.budget.Room() > max(rt.budget.Limit()/4, 4*childSize)
}

// reviewSpare also covers the ready children of the sandbox.
func (rt *Runtime) reviewSpare() {
	rt.reviewReady()
	if rt.spare.process != nil && !rt.hasRoomForSpare() {
		rt.dropSpare()
	}
}

func (rt *Runtime) dropSpare() {
	go rt.spare.process.Close()
	rt.spare.process = nil
	rt.budget.Add(budget.Isolates, -childSize)
}
