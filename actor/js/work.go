package js

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/order"
)

// work is a promise of waitUntil or an open stream. It outlasts its event, so the host cannot see
// it. Deployments (work_deploy.go), hand-overs and stops (work_move.go) wait for it all the same.
type work struct {
	in     *instance
	kind   workKind
	number int
	began  time.Time
	done   chan struct{} // closed when the work has ended or was cut off
}

type workKind uint8

const (
	promiseWork workKind = iota
	streamWork           // also a WebSocket that the Worker serves itself
)

// workTable has the open work of a Runtime.
type workTable struct {
	requests atomic.Int64     // to the Worker, from their start to the end of their work
	cut      [2]atomic.Uint64 // by workKind

	mu         sync.Mutex                 // nothing is locked under it
	byShard    map[int]map[*instance]bool // the instances that have work
	departures map[int]*departure
}

// noShard stands for the shard of a request to the Worker.
const noShard = -1

// instanceWork is an instance's part of the workTable, whose lock guards it.
type instanceWork struct {
	some     atomic.Bool // open is not empty; readable without the lock
	guarded  bool        // a task of guardWork is queued or runs
	watched  bool        // reviewWork has set a timer
	open     map[int]*work
	outdated time.Time // when reviewWork first saw newer code; zero if there is none
}

var workFuncs = map[string]stepFunc{
	"beginWork": func(s *step, _ engine.Args) (any, error) {
		return s.in.beginWork(promiseWork).number, nil
	},
	"endWork": func(s *step, a engine.Args) (any, error) {
		s.in.endWork(a.Int(0))
		return nil, nil
	},
}

func (in *instance) shard() int {
	if in.object == nil {
		return noShard
	}
	shard, _ := in.object.host.Tenure()
	return shard
}

func (in *instance) countRequest(delta int64) {
	if in.object == nil {
		in.iso.rt.work.requests.Add(delta)
	}
}

func (in *instance) hasWork() bool { return in.work.some.Load() }

// beginWork counts work until its end is called. An object must call it within an event. Otherwise
// its shard could be quiet, and move, before guardWork has begun.
func (in *instance) beginWork(kind workKind) *work {
	w := &work{in, kind, int(in.iso.numbers.Add(1)), time.Now(), make(chan struct{})}
	t, shard := &in.iso.rt.work, in.shard()
	t.mu.Lock()
	first := !in.work.some.Swap(true)
	if first {
		if t.byShard == nil {
			t.byShard = map[int]map[*instance]bool{}
		}
		if t.byShard[shard] == nil {
			t.byShard[shard] = map[*instance]bool{}
		}
		t.byShard[shard][in], in.work.open = true, map[int]*work{}
	}
	// JavaScript frees a promise that nothing can settle, so its memory limit is no bound here.
	if kind != promiseWork || len(in.work.open) < order.MaxPending {
		in.work.open[w.number] = w
	}
	moves := t.departures[shard] != nil
	t.mu.Unlock()
	if in.life.Err() != nil { // instance.end may have found no work
		in.cutWork()
		return w
	}
	if first {
		in.reviewWork()
	}
	if moves {
		in.guardWork()
	}
	return w
}

// end says that the work has finished. Any goroutine may call it, even more than once.
func (w *work) end() { w.in.endWork(w.number) }

func (in *instance) endWork(number int) {
	if in.life.Err() == nil { // otherwise the work has not finished, and cutWork counts it
		in.removeWork(number)
	}
}

// removeWork reports whether the work was open.
func (in *instance) removeWork(number int) bool {
	t := &in.iso.rt.work
	t.mu.Lock()
	defer t.mu.Unlock()
	w := in.work.open[number]
	if w == nil {
		return false
	}
	close(w.done)
	if delete(in.work.open, number); len(in.work.open) == 0 {
		delete(t.byShard[in.shard()], in)
		in.work.open = nil
		in.work.some.Store(false)
	}
	return true
}

func (in *instance) listWork() (all []*work) {
	t := &in.iso.rt.work
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range in.work.open {
		all = append(all, w)
	}
	return all
}

func (t *workTable) listInstances() (all []*instance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, instances := range t.byShard {
		for in := range instances {
			all = append(all, in)
		}
	}
	return all
}

// cutWork cuts off the work of an instance that has ended.
func (in *instance) cutWork() {
	if in.hasWork() {
		in.cutOff(context.Cause(in.life), in.listWork()...)
	}
}

// cutAllWork is for Close: the process may exit before the instances notice their end.
func (rt *Runtime) cutAllWork() {
	for _, in := range rt.work.listInstances() {
		in.cutOff(errClosed, in.listWork()...)
	}
}

// cutOff removes work that will not finish, and logs and counts it. Nobody else may report the
// loss: the caller of a method that saves in waitUntil has its reply already.
func (in *instance) cutOff(why error, all ...*work) {
	rt := in.iso.rt
	var n [2]int
	for _, w := range all {
		if in.removeWork(w.number) {
			n[w.kind]++
			rt.work.cut[w.kind].Add(1)
		}
	}
	if n == [2]int{} {
		return
	}
	reason := in.iso.version.redactor.Replace(why.Error())
	if why == errDropped || why == errStreamLost {
		reason = "the object has moved or was evicted, or its node stops"
	}
	rt.cfg.Logger.Warn("unfinished work was cut off", "worker", in.iso.version.Worker,
		"in", in.name(), "waitUntil", n[promiseWork], "streams", n[streamWork], "reason", reason)
}

// CutOff returns how many promises of waitUntil, and how many streams, were cut off.
func (rt *Runtime) CutOff() (promises, streams uint64) {
	return rt.work.cut[promiseWork].Load(), rt.work.cut[streamWork].Load()
}
