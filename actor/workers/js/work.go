package js

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/order"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// This file keeps track of an instance's work. Package pending says who waits for which of it:
// deployments (work_deploy.go), hand-overs and stops (work_move.go), evictions (evict.go). What is
// lost all the same closes sockets (socket_mark.go), and is reported (work_report.go).

// instanceWork is what the loop of an instance does not know of its work. The instance's lock
// guards it. A request has only promises and streams here.
type instanceWork struct {
	open       map[int]*work
	handlers   []*lineage       // whose promises their first steps have not settled
	operations map[int]*lineage // by their numbers
	changed    chan struct{}    // closed at the next change; nil if nobody waits for that

	waitUntils       int       // promises of the code, among open
	hasStubs         bool      // of others, or others have stubs of it: see party.listen
	used, callerUsed time.Time // see session_keep.go

	underway *pending.Update // see update
	replaced *pending.Update // see reviewVersion
	listed   bool            // in the workTable
	watched  bool            // reviewWork has set a timer
	guarded  bool            // a task of guardWork is queued or runs
	reported bool            // work was cut off

	deliveries deliveries // needs no lock
}

// update returns the state of the instance's update. Each request has an instance, and few meet an
// update, so it is made on demand. The caller holds instance.mu.
func (w *instanceWork) update() *pending.Update {
	if w.underway == nil {
		w.underway = new(pending.Update)
	}
	return w.underway
}

// lineage is shared by the timers and operations that descend from one event, through their steps.
type lineage struct {
	began   time.Time
	handler *wait // nil once the event has ended
	index   int   // in instanceWork.handlers
}

var (
	// endless is the lineage of intervals, and of reads from a server's socket.
	endless = new(lineage)
	// unasked is the lineage of an operation that the runtime has begun for itself. It is no work.
	unasked = new(lineage)
)

// findLineage returns the lineage of what the step begins, or nil in a request.
func (s *step) findLineage() *lineage {
	if (s.lineage == nil || s.lineage == unasked) && s.in.object != nil {
		s.lineage = &lineage{began: time.Now()}
	}
	return s.lineage
}

// describe returns a timer or an operation of this lineage.
func (from *lineage) describe(kind pending.Kind) pending.Work {
	return pending.Work{Kind: kind, Began: from.began, Endless: from == endless,
		Awaited: from.handler != nil && !from.handler.settled()}
}

// setLineage gives an operation the lineage endless or unasked.
func (op operation) setLineage(to *lineage) {
	in := op.sc.in
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.work.operations[op.number] != nil {
		in.work.operations[op.number] = to
	}
}

// eachWork yields the instance's work of some kinds. Call it with the instance's lock held. Only
// the event that has the turn, or an eviction, may ask for listeners, and only these are sure to
// find the work of a running step.
func (in *instance) eachWork(kinds pending.Kind, yield func(pending.Work) bool) {
	stop := func(w pending.Work) bool { return w.Kind&kinds != 0 && !yield(w) }
	for _, h := range in.work.handlers {
		if !h.handler.settled() && stop(pending.Work{Kind: pending.Handler, Began: h.began}) {
			return
		}
	}
	for _, w := range in.work.open {
		if stop(pending.Work{Kind: w.kind, Began: w.began}) {
			return
		}
	}
	if t := in.facets.Load(); t != nil && !t.eachWork(kinds, yield) {
		return
	}
	if in.object == nil || kinds&^pending.Declared == 0 {
		return
	}
	for _, from := range in.work.operations {
		if from != unasked && stop(from.describe(pending.Operation)) {
			return
		}
	}
	for at, c := range in.loop.Timers {
		w := c.lineage.describe(pending.Timer)
		w.Due = in.born.Add(time.Duration(at))
		if stop(w) {
			return
		}
	}
	for c := range in.loop.Callbacks {
		from := c.lineage
		if from == nil {
			from = &lineage{began: time.Now()}
		}
		if c.export != "" && from != unasked && stop(from.describe(pending.Operation)) {
			return
		}
	}
	if in.sockets.marks.linger.Load() && stop(pending.Work{Kind: pending.Mark, Began: in.born}) {
		return
	}
	if kinds&pending.Listener != 0 && (in.work.hasStubs || in.hasListeningSocket()) {
		yield(pending.Work{Kind: pending.Listener, Began: in.born})
	}
}

func (in *instance) hasListeningSocket() bool {
	for _, l := range in.links {
		if k, ok := l.(*socket); !ok || !k.Hibernates {
			return true
		}
	}
	return false
}

// hasWork reports whether the instance has work of some kinds: see eachWork.
func (in *instance) hasWork(kinds pending.Kind) (found bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.eachWork(kinds, func(pending.Work) bool { found = true; return false })
	return found
}

// listWork must be called with the instance's lock held: see eachWork.
func (in *instance) listWork(kinds pending.Kind) (all []pending.Work) {
	in.eachWork(kinds, func(w pending.Work) bool { all = append(all, w); return true })
	return all
}

// watchWork returns a channel that is closed when work may have ended. Call it with the instance's
// lock held.
func (in *instance) watchWork() <-chan struct{} {
	if in.work.changed == nil {
		in.work.changed = make(chan struct{})
	}
	return in.work.changed
}

// noteChange wakes those who watch the work. Call it with the instance's lock held.
func (in *instance) noteChange() {
	if in.work.changed != nil {
		close(in.work.changed)
		in.work.changed = nil
	}
	if in.object != nil {
		in.object.tellParent()
	}
}

// noteStep follows each step of an object. w is the wait of the handler that it has begun, or nil.
func (s *step) noteStep(w *wait) {
	in, lasts := s.in, w != nil && !w.settled()
	in.mu.Lock()
	if lasts {
		w.lineage = s.findLineage()
		w.lineage.handler, w.lineage.index = w, len(in.work.handlers)
		in.work.handlers = append(in.work.handlers, w.lineage)
	}
	in.noteChange()
	in.mu.Unlock()
	if lasts {
		in.enlist()
	}
}

// removeHandler ends the work of a handler. What it has begun and not awaited goes on.
func (in *instance) removeHandler(w *wait) {
	in.mu.Lock()
	h, all := w.lineage, in.work.handlers
	last := len(all) - 1
	all[h.index], all[last].index = all[last], h.index
	in.work.handlers = slices.Delete(all, last, last+1)
	h.handler, w.lineage = nil, nil
	in.noteChange()
	in.mu.Unlock()
	if !w.settled() {
		in.wakeMarks()
	}
}

// work is a promise of waitUntil or an open stream.
type work struct {
	in     *instance
	kind   pending.Kind
	number int
	began  time.Time
	origin string // the method whose call has begun it; empty if unknown
}

const (
	promiseWork = pending.Promise
	streamWork  = pending.Stream
)

var workFuncs = map[string]stepFunc{
	"beginWork": func(s *step, _ engine.Args) (any, error) {
		s.in.countWaitUntil(1)
		return s.in.beginWork(promiseWork).number, nil
	},
	"endWork": func(s *step, a engine.Args) (any, error) {
		s.in.countWaitUntil(-1)
		s.in.endWork(a.Int(0))
		return nil, nil
	},
	"hasWaitUntil": func(s *step, _ engine.Args) (any, error) {
		return s.in.hasWaitUntil(), nil
	},
}

func (in *instance) countWaitUntil(delta int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.work.waitUntils += delta
}

// hasWaitUntil reports whether the code has asked to go on after its events.
func (in *instance) hasWaitUntil() bool {
	if in.request != nil {
		return in.request.lingers.Load()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.work.waitUntils > 0
}

// beginWork counts work until its end is called. An object must call it within an event. Otherwise
// its shard could be quiet, and move, before guardWork has begun.
func (in *instance) beginWork(kind pending.Kind) *work {
	w := &work{in: in, kind: kind, number: int(in.iso.numbers.Add(1)), began: time.Now()}
	if in.object != nil {
		w.origin = in.object.host.Origin()
	}
	in.mu.Lock()
	first := len(in.work.open) == 0
	if first {
		in.work.open = map[int]*work{}
	}
	// JavaScript frees a promise that nothing can settle, so its memory limit is no bound here.
	if kind != promiseWork || len(in.work.open) < order.MaxPending {
		in.work.open[w.number] = w
	}
	in.mu.Unlock()
	in.enlist()
	if in.life.Err() != nil { // instance.end may have found no work
		in.cutOff(in.findCause(), w)
		return w
	}
	if first {
		in.root().reviewWork()
	}
	in.guardWork()
	return w
}

// end says that the work has finished. Any goroutine may call it, even more than once.
func (w *work) end() {
	if w.in.endWork(w.number) {
		w.in.wakeMarks()
	}
}

// endWork leaves the work of an instance that has ended: it has not finished, and is reported.
func (in *instance) endWork(number int) bool { return in.life.Err() == nil && in.removeWork(number) }

// removeWork reports whether the work was open.
func (in *instance) removeWork(number int) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.work.open[number] == nil {
		return false
	}
	delete(in.work.open, number)
	if len(in.work.open) == 0 {
		in.work.open = nil
	}
	in.noteChange()
	return true
}
