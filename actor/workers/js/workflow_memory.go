package js

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// A pass may take its memory long after its window has admitted it. So when memory runs out, small
// passes stall: they get no callback until large ones have ended. Otherwise runs that wake together
// would break their isolate, and each would repeat the effects of its step.
//
// The large passes may be waiting for small ones, which need no memory. So small passes stall only
// once one of them, the scout, has taken a further step and become large.

const (
	largePass  = 256 << 10              // bytes of its heap and of the bodies that it gathers
	stallPause = 100 * time.Millisecond // between two looks at the memory
)

// passesMemory describes the passes of one isolate.
type passesMemory struct {
	// turn is held from the look at the memory to the end of the step. Without it, a thousand passes
	// could all find room, and then wait for the isolate.
	turn sync.Mutex

	large, largeBytes atomic.Int64
	stalled           atomic.Int64
	scout             atomic.Pointer[pass]
	lastBody          atomic.Int64 // see countBody; 0: there was none
}

// passMemory is the part of one pass in passesMemory.
type passMemory struct {
	mu       sync.Mutex // nothing is locked under it
	bodies   int64
	counted  int64 // in largeBytes
	hasEnded bool
}

// arePassesShort reports whether the passes of all workflows have their half of the budget.
func (rt *Runtime) arePassesShort() bool {
	return int(rt.passBytes.Load()+rt.passBodies.Load()) > rt.budget.Limit()/2 || rt.isRoomLow()
}

// isRoomLow reports whether further passes would leave no room for objects. Idle objects are evicted
// earlier. Bodies count, because they are about to move into isolates.
func (rt *Runtime) isRoomLow() bool {
	return rt.budget.Room()-int(rt.passBodies.Load()) < rt.budget.Limit()/10
}

// isConsiderable reports whether passes have enough memory to be a cause of a shortage. Otherwise a
// workflow would stand still for as long as others fill the budget.
func (rt *Runtime) isConsiderable(bytes int64) bool {
	return int(bytes) > min(rt.budget.Limit()/32, rt.cfg.Memory/4)
}

// IsShortOfMemory reports whether a workflow should begin no further pass.
func (rt *Runtime) IsShortOfMemory(workflow string) bool {
	if rt.stalledPasses.Load() == 0 && !rt.arePassesShort() {
		return false
	}

	var held int64
	for _, iso := range rt.listIsolates() {
		if iso.workflow != workflow || workflow == "" {
			continue
		}
		if iso.passes.stalled.Load() > 0 {
			return true
		}
		live := iso.memory.shares.Load() - iso.memory.garbage.Load()
		held += max(live, iso.passes.largeBytes.Load())
	}
	return rt.isConsiderable(held) && rt.arePassesShort()
}

// lacksRoom reports whether memory has run out, and larger passes hold it.
func (p *pass) lacksRoom() bool {
	iso := p.r.in.iso
	own, all := p.recount(0), iso.passes.largeBytes.Load()
	if !iso.rt.isConsiderable(all) || own*iso.passes.large.Load() >= all-all/4 {
		return false
	}

	h := iso.readHeap()
	return h.Used > h.Limit || iso.rt.isRoomLow()
}

// mustStall reports whether the pass must wait. The largest never does, so one always goes on.
func (p *pass) mustStall() bool {
	scout := p.r.in.iso.passes.scout.Load()
	return scout != nil && scout != p && p.lacksRoom()
}

// recount adds bytes of bodies to the pass. It returns the size of the pass if that is large, and
// otherwise 0.
func (p *pass) recount(bodies int64) int64 {
	m, iso := &p.memory, p.r.in.iso
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bodies += bodies
	iso.rt.passBodies.Add(bodies)

	size := p.r.in.share.Load() + m.bodies
	if size < largePass || m.hasEnded {
		size = 0
	}
	iso.passes.largeBytes.Add(size - m.counted)
	iso.passes.large.Add(min(size, 1) - min(m.counted, 1))
	m.counted = size
	p.link.IsLarge.Store(size > 0)
	if size == 0 {
		iso.passes.scout.CompareAndSwap(p, nil)
	}
	return size
}

// shareGrowth returns what a step that has changed the heap adds to its instance's share. On V8, the
// garbage of ended passes must not offset that. A large pass would count as small and stall with its
// memory, until such passes fill the budget. Call it with the isolate's lock held.
func (iso *isolate) shareGrowth(change int) int {
	if iso.workflow == "" {
		return change
	}
	return iso.readHeap().Growth(change, iso.vm.Collected())
}

// uncount follows the end of the pass.
func (p *pass) uncount() {
	p.memory.mu.Lock()
	p.memory.hasEnded = true
	p.memory.mu.Unlock()

	p.recount(0)
}

// countBody counts a body that a pass begins to gather. The budget learns of it only as it arrives,
// when all other passes may have begun theirs. A body without a length is taken to be like the last.
func (in *instance) countBody(l *inlet) {
	r := in.request
	if r == nil || r.trigger == nil || r.trigger.pass == nil || l.Body == nil {
		return
	}

	size, last := l.Length(), &in.iso.passes.lastBody
	if size < 0 { // such a body grows by copying
		size = cmp.Or(3*last.Load(), int64(min(in.iso.rt.budget.Limit()/16, 16<<20)))
		l.onClose(func() { last.Store(max(l.CountRead(), last.Load()/2, 1)) })
	}
	size = min(size, int64(in.iso.rt.maxWholeBody()))
	r.trigger.pass.recount(size)
	l.onClose(func() { r.trigger.pass.recount(-size) })
}

// runWithRoom calls step when the pass need not stall, or not at all if ctx ends first. Meanwhile
// the pass reports what it has done, so that no result waits with it.
func (p *pass) runWithRoom(ctx context.Context, step func() error) error {
	for {
		if ran, err := p.tryStep(step); ran {
			return err
		}
		if err := p.stall(ctx); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

func (p *pass) tryStep(step func() error) (ran bool, _ error) {
	all := &p.r.in.iso.passes
	all.turn.Lock()
	defer all.turn.Unlock()
	if !p.ended && p.mustStall() {
		return false, nil
	}

	scouts := p.lacksRoom()
	err := step()
	if p.recount(0) > 0 && scouts {
		all.scout.CompareAndSwap(nil, p)
	}
	return true, err
}

// stall waits until the pass may go on. An error says that the isolate has ended.
func (p *pass) stall(ctx context.Context) error {
	in := p.r.in
	count := func(n int64) {
		in.iso.passes.stalled.Add(n)
		in.iso.rt.stalledPasses.Add(n)
	}
	count(1)
	defer count(-1)

	for ctx.Err() == nil && p.mustStall() {
		var reports chan<- program.Report
		if len(p.report.Ends) > 0 {
			reports = p.link.Reports
			p.report.Idle, p.report.Hung, p.report.Dormant = false, false, false
		}

		began := time.Now()
		select {
		case reports <- p.report:
			p.clearReport()
		case <-time.After(stallPause):
		case <-ctx.Done():
		case <-in.life.Done():
			return context.Cause(in.life)
		}
		p.link.Stalled.Add(time.Since(began).Milliseconds())
	}
	return nil
}
