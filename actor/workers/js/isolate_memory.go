package js

import (
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/place"
)

// isolateMemory has the figures of place.Heap. The isolate's lock guards the plain fields.
type isolateMemory struct {
	base, used, shares, weight atomic.Int64

	inBudget   atomic.Int64 // charged and overhead together
	garbage    atomic.Int64 // the shares of ended instances that are not freed yet
	lowest     atomic.Int64 // of used, since the last collection
	collecting atomic.Bool  // a goroutine of collectSoon has not finished

	charged       int // to the budget
	overhead      int // of a child, which is charged too
	before, limit int // the size before the step, and the step's limit

	match budget.Match
	leaks place.Leaks[actor.ID]
}

// minGarbage is the least garbage that is worth a collection while memory is not short.
const minGarbage = 4 << 20

var errOverdrawn = fmt.Errorf("%w, because --workers-budget is used up", engine.ErrMemory)

func (iso *isolate) readHeap() place.Heap {
	m := &iso.memory
	return place.Heap{Limit: iso.rt.cfg.Memory, Base: int(m.base.Load()), Used: int(m.used.Load()),
		Shares: int(m.shares.Load()), Weight: int(m.weight.Load())}
}

// hasMuchGarbage reports whether so many instances have ended that their memory should return to
// the system. The engine itself collects only while its heap grows.
func (iso *isolate) hasMuchGarbage() bool {
	return iso.memory.garbage.Load() > max(minGarbage, iso.memory.used.Load()/4)
}

// collectSoon frees the memory of ended instances. It does not wait, because a step may hold the
// lock for long.
func (iso *isolate) collectSoon(urgent bool) {
	if !iso.loaded.Load() || iso.life.Err() != nil || iso.memory.collecting.Swap(true) {
		return
	}
	go func() {
		iso.mu.Lock()
		defer iso.mu.Unlock()
		iso.memory.collecting.Store(false)
		if iso.life.Err() != nil {
			return
		}
		iso.dropLeft()
		if urgent || iso.hasMuchGarbage() {
			iso.collectGarbage()
		}
	}()
}

// The remaining methods must be called with the isolate's lock held.

// chargeBudget implements engine.Config.Resized.
func (iso *isolate) chargeBudget(used int) {
	m := &iso.memory
	growth := used - m.charged
	m.charged = used
	iso.charge(growth)
	if s := iso.step; s != nil && growth > 0 &&
		iso.readHeap().Overdraws(int(s.in.share.Load())+used-m.before, iso.findRoom()) {
		m.limit = used
		panic(errOverdrawn)
	}
}

// chargeMatch implements engine.Config.Matching. It may wait with the isolate's lock held, but only
// for matches in other isolates, which need nothing but CPU time.
func (iso *isolate) chargeMatch(bytes int) bool {
	if bytes == 0 {
		iso.memory.match.End()
		return true
	}
	return iso.memory.match.Grow(iso.life, bytes) == nil
}

func (iso *isolate) charge(bytes int) {
	iso.rt.budget.Add(budget.Isolates, bytes)
	iso.memory.inBudget.Add(int64(bytes))
	if iso.workflow != "" {
		iso.rt.passBytes.Add(int64(bytes))
	}
}

// noteSize publishes the size of the heap, and returns its change.
func (iso *isolate) noteSize() int {
	m, used := &iso.memory, int64(iso.vm.Used())
	if used < m.lowest.Load() {
		m.lowest.Store(used)
	}
	return int(used - m.used.Swap(used))
}

func (iso *isolate) addShare(in *instance, change int) {
	if change == 0 {
		return
	}
	h, old := iso.readHeap(), int(in.share.Load())
	share := max(min(old+change, h.Used-h.Base), 0)
	in.share.Store(int64(share))
	iso.memory.shares.Add(int64(share - old))
	iso.memory.weight.Add(int64(h.Weigh(share) - h.Weigh(old)))
}

// prepareMemory makes room for a step.
func (iso *isolate) prepareMemory() {
	iso.dropLeft()
	m, h := &iso.memory, iso.readHeap()
	if h.IsNearLimit() && h.Used+int(m.garbage.Load()-m.lowest.Load()) > h.Limit/16 {
		iso.collectGarbage()
		iso.evictExcess()
	}
}

// limitMemory sets the limit of a step of in.
func (iso *isolate) limitMemory(in *instance) {
	m, h := &iso.memory, iso.readHeap()
	m.before, m.limit = h.Used, h.StepLimit(int(in.share.Load()))
	iso.vm.SetMemory(m.limit)
}

// collectGarbage also replaces an isolate that has leaked.
func (iso *isolate) collectGarbage() {
	m := &iso.memory
	iso.dropLeft()
	garbage := m.garbage.Load()
	_ = iso.vm.Collect() // if the VM breaks, its next use says so
	iso.noteSize()
	iso.scaleShares()
	m.garbage.Add(-garbage)
	m.lowest.Store(m.used.Load())
	iso.replaceIfLeaked()
}
