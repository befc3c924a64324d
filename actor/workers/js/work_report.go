package js

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// losses counts the instances of objects that have lost work. The lock of the workTable guards it.
type losses struct {
	byWorker map[string]map[program.Remedy]uint64

	minute time.Time // when the count of lines began
	lines  int
}

// maxLossLines is how many instances a minute are logged that have lost only timers and operations.
// A stop may end a forgotten timer in each of them.
const maxLossLines = 100

func (in *instance) findCause() error { return context.Cause(in.life) }

// cutWork takes the work of an instance that ends, and tells all who depend on it.
func (in *instance) cutWork(why error) {
	in.mu.Lock()
	lost := in.listWork(pending.Lossy)
	// Only a deferred update has promised to wait for stubs.
	losesStubs := in.work.hasStubs && why == errUpdated && in.work.update().IsDeferred()
	in.work.open = nil
	in.delist()
	in.mu.Unlock()

	if parent := in.parent(); parent != nil {
		in.object.tellParent()
		// The root reports for the tree, and a parent that ends its facet wants the loss.
		if why == errClosed || parent.life.Err() != nil || isAskedFor(why) {
			return
		}
	}
	if len(lost) > 0 && in.object != nil && in.parent() == nil && in.closesSockets() {
		in.object.host.DismissSockets()
	}
	if losesStubs {
		lost = append(lost, pending.Work{Kind: pending.Listener, Began: in.born})
	}
	if len(lost) > 0 {
		in.reportLoss(why, lost)
	}
}

// cutAllWork is for Close: the process may exit before the instances notice their end.
func (rt *Runtime) cutAllWork() {
	for _, in := range rt.work.listInstances() {
		in.cutWork(errClosed)
	}
}

// cutOff removes a promise or a stream that will not finish.
func (in *instance) cutOff(why error, w *work) {
	if in.removeWork(w.number) {
		in.reportLoss(why, []pending.Work{{Kind: w.kind, Began: w.began}})
		in.wakeMarks()
	}
}

// findRemedy returns the setting that would have saved the work. It is empty if the code itself has
// ended the instance, which is reported elsewhere.
func (in *instance) findRemedy(why error, lost []pending.Work, deferred bool) program.Remedy {
	now, moved := time.Now(), why == errDropped || why == errStreamLost || why == errClosed
	switch {
	case why == errTimersEvicted:
		return program.RemedyBudget
	case !moved && why != errUpdated && why != errOutdated && why != errUnused:
		return ""
	case !slices.ContainsFunc(lost, func(w pending.Work) bool { return w.CanEnd(now) }):
	case why == errUpdated && deferred:
		return program.RemedyDelay
	case why == errUpdated:
		return program.RemedyStrategy
	case moved && in.iso.rt.work.stopping.Load():
		return program.RemedyDrain
	}
	return program.RemedyNone
}

// reportLoss logs and counts work that will not finish. Nobody else may report the loss: the caller
// of a method that saves in waitUntil has its reply already.
func (in *instance) reportLoss(why error, lost []pending.Work) {
	if in.iso.version.loaded != nil { // its caller learns of the failure, or its root reports it
		return
	}

	n := map[pending.Kind]int{}
	for _, w := range lost {
		n[w.Kind]++
	}
	in.mu.Lock()
	first, deferred := !in.work.reported, in.work.update().IsDeferred()
	in.work.reported = true
	in.mu.Unlock()
	rt, remedy := in.iso.rt, in.findRemedy(why, lost, deferred)
	counts := first && remedy != "" && in.object != nil
	rt.work.cutPromises.Add(uint64(n[promiseWork]))
	rt.work.cutStreams.Add(uint64(n[streamWork]))
	rt.work.mu.Lock()
	logs := counts && rt.work.losses.add(in.iso.version.Worker, remedy)
	rt.work.mu.Unlock()
	if !logs && n[promiseWork]+n[streamWork] == 0 {
		return
	}
	reason := in.iso.version.redactor.Replace(why.Error())
	switch why {
	case errDropped, errStreamLost:
		reason = "the object has moved or was evicted, or its node stops"
	case errUnused:
		reason = "the object has had no event for 15 minutes"
	case errTimersEvicted:
		reason = "memory is short, and the object has had only timers for 70 seconds"
		if in.iso.version.loaded != nil {
			reason = "room is short, and the facet has had only timers"
		}
	}
	rt.cfg.Logger.Warn("unfinished work was cut off", "worker", in.iso.version.Worker,
		"in", in.name(), "waitUntil", n[promiseWork], "streams", n[streamWork],
		"handlers", n[pending.Handler], "operations", n[pending.Operation],
		"timers", n[pending.Timer], "stubs", n[pending.Listener] > 0, "reason", reason,
		"advice", remedy.Advise())
}

// add counts an instance, and reports whether the log has room for it.
func (l *losses) add(worker string, remedy program.Remedy) bool {
	if l.byWorker == nil {
		l.byWorker = map[string]map[program.Remedy]uint64{}
	}
	if l.byWorker[worker] == nil {
		l.byWorker[worker] = map[program.Remedy]uint64{}
	}
	l.byWorker[worker][remedy]++
	if time.Since(l.minute) >= time.Minute {
		l.minute, l.lines = time.Now(), 0
	}
	l.lines++
	return l.lines <= maxLossLines
}

// CutOff returns how many promises of waitUntil, and how many streams, were cut off.
func (rt *Runtime) CutOff() (promises, streams uint64) {
	return rt.work.cutPromises.Load(), rt.work.cutStreams.Load()
}

// Progress returns the state of updates by the names of Workers. It may leave out a Worker that has
// nothing to report. An idle instance of older code does not count: it will run no further event.
func (rt *Runtime) Progress() map[string]program.Progress {
	all := map[string]program.Progress{}
	rt.work.mu.Lock()
	for worker, counts := range rt.work.losses.byWorker {
		all[worker] = program.Progress{CutOff: maps.Clone(counts)}
	}
	rt.work.mu.Unlock()
	for _, iso := range rt.listIsolates() {
		if rt.isOnlyVersion(iso.version.Program) {
			continue
		}
		for _, in := range iso.listInstances() {
			if in.object != nil && in.isOutdated() && in.isWorking() {
				p := all[iso.version.Worker]
				p.Older++
				all[iso.version.Worker] = p
			}
		}
	}
	return all
}

// isOnlyVersion reports whether no object of p can be outdated. That is nearly always so, and saves
// each poll a look at all objects.
func (rt *Runtime) isOnlyVersion(p *program.Program) bool {
	for class := range p.Classes { // the Source hears of a deployment before Keep does
		if rt.cfg.Source.ForObject(actor.ID{Class: class}) != p {
			return false
		}
	}

	rt.mu.Lock()
	defer rt.mu.Unlock()
	for other := range rt.kept {
		if other != p && other.Worker == p.Worker {
			return false
		}
	}
	return rt.kept[p]
}

// IsWorking reports whether an object of a class has unfinished work on a version of its Worker.
func (rt *Runtime) IsWorking(class, version string) bool {
	for _, iso := range rt.listIsolates() {
		if iso.version.Program.Version != version {
			continue
		}
		for _, in := range iso.listInstances() {
			if in.object != nil && in.object.id.Class == class && in.isWorking() {
				return true
			}
		}
	}
	return false
}

// isWorking is hasWork for all kinds, without the turn.
func (in *instance) isWorking() bool {
	o := in.object
	o.pins.mu.Lock()
	defer o.pins.mu.Unlock()
	return o.pins.count > 0 || in.hasWork(pending.Any)
}
