package host

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport/subscription"
)

// A shard in which long work keeps beginning is never quiet. It can move only if such work waits
// for the next owner, but nobody knows beforehand which call will begin some. So while a hand-over
// waits, the shard learns it. A call is slow if its method has led to long work in any object of
// its class, unless its own object has been called without any.

// Bounds of slowCalls.
const (
	maxWatchedObjects = 1 << 14
	maxWatchedMethods = 8 // of one object
	maxSlowMethods    = 1 << 10
)

// slowCalls tells slow calls from others. The shard's lock guards it.
type slowCalls struct {
	objects map[actor.ID]watchedObject
	methods map[classMethod]slowness
	quick   *quickMethods // nil unless Watch.Brief is set
	paused  bool
	urgent  map[actor.ID]bool // objects whose calls cannot wait any longer
}

type watchedObject struct {
	methods []string // that have been called
	isBusy  bool     // it has had long work
}

type classMethod struct{ class, method string }

// slowness says what long work a method has led to.
type slowness uint8

const (
	noLongWork  slowness = iota
	briefEvents          // see Watch.Brief
	longWork
)

// quickMethods are those that have answered a watched call without long work. All shards share
// them, because each sees too few calls before its pause begins.
type quickMethods struct {
	all   sync.Map // by classMethod
	count atomic.Int32
}

func (q *quickMethods) add(m classMethod) {
	if q.has(m) || q.count.Load() >= maxSlowMethods {
		return
	}
	q.all.Store(m, true)
	q.count.Add(1)
}

func (q *quickMethods) has(m classMethod) bool {
	_, ok := q.all.Load(m)
	return ok
}

// Watch says what WatchSlowCalls learns from.
type Watch struct {
	Calls     int // an event is long if more invocations of DrainShard have found it running
	Lingering Lingering
	// Brief is the length up to which events can finish without a partial pause; 0: none can. If a
	// method has only such events, and short ones too, its calls to unknown objects are served.
	Brief time.Duration
}

// Lingering says which of a shard's work that outlasts its events tells anything about new calls.
type Lingering uint8

const (
	OnlyOldWork Lingering = iota // one endless stream is no reason to keep calls waiting
	YoungWork                    // its methods are slow, but no watched call has begun it
	NewWork                      // some has begun since the shard is watched
)

// Origin returns the method of the call that has led to the event that has the turn, if any.
func (b *instance) Origin() (method string) {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	if ev := b.act.Turn(); ev != nil {
		return ev.Data.(*run).origin()
	}
	return ""
}

func (r *run) origin() (method string) {
	if t, ok := r.kind.(task); ok {
		return t.origin
	}
	if r.Lingers {
		return ""
	}
	return r.call.Method
}

// isUpkeep reports whether an event only opens, keeps or closes a socket. Such events have little
// time, and do not show what the socket's messages will begin.
func isUpkeep(ev *tenure.Event) bool {
	e, ok := ev.Data.(*run).kind.(*socketEvent)
	return ok && e.Method != subscription.MethodMessage
}

// noteStart records a call that begins.
func (c *slowCalls) noteStart(ev *tenure.Event) {
	if ev.IsTask() || ev.Lingers || isUpkeep(ev) {
		return
	}
	if len(c.objects) >= maxWatchedObjects {
		clear(c.objects)
	}

	o, method := c.objects[ev.Object], ev.Data.(*run).call.Method
	if len(o.methods) < maxWatchedMethods && !slices.Contains(o.methods, method) {
		o.methods = append(o.methods, method)
		c.objects[ev.Object] = o
	}
}

// noteReply records a call that has been answered.
func (c *slowCalls) noteReply(ev *tenure.Event) {
	if o, isKnown := c.objects[ev.Object]; isKnown && !o.isBusy && c.quick != nil {
		c.quick.add(classMethod{ev.Object.Class, ev.Data.(*run).call.Method})
	}
}

// noteLong records a long event. Any call of its object may have begun a task or a stream.
func (c *slowCalls) noteLong(ev *tenure.Event, lingering Lingering, how slowness) {
	if ev.Lingers && lingering == OnlyOldWork {
		return
	}
	if method := ev.Data.(*run).origin(); method != "" {
		c.markSlow(classMethod{ev.Object.Class, method}, how)
	}
	if ev.Lingers && lingering != NewWork {
		return
	}

	o := c.objects[ev.Object]
	o.isBusy = true
	c.objects[ev.Object] = o
	if ev.IsTask() || ev.Lingers {
		for _, method := range o.methods {
			c.markSlow(classMethod{ev.Object.Class, method}, how)
		}
	}
}

func (c *slowCalls) markSlow(m classMethod, how slowness) {
	if len(c.methods) < maxSlowMethods {
		c.methods[m] = max(c.methods[m], how)
	}
}

// isSlow reports whether a queued event would probably begin long work.
func (c *slowCalls) isSlow(ev *tenure.Event) bool {
	o, isKnown := c.objects[ev.Object]
	if isKnown && !o.isBusy || c.urgent[ev.Object] {
		return false
	}

	m := classMethod{ev.Object.Class, ev.Data.(*run).call.Method}
	if c.methods[m] == briefEvents {
		return o.isBusy || !c.quick.has(m)
	}
	return c.methods[m] == longWork
}

// SlowCalls describes a shard whose hand-over waits.
type SlowCalls struct {
	// Oldest is how many calls of DrainShard have found the oldest event running. Streams and other
	// work that outlasts its event do not count.
	Oldest int
	// Deadline is the first one of the calls that PauseSlowCalls keeps waiting; zero: none.
	Deadline time.Time
}

// WatchSlowCalls learns from the long events of a shard. Call it regularly, and ForgetSlowCalls in
// the end.
func (h *Host) WatchSlowCalls(s ring.ShardID, w Watch) (found SlowCalls) {
	sh := h.open(s)
	if sh == nil {
		return found
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.slow == nil {
		sh.slow = &slowCalls{objects: map[actor.ID]watchedObject{},
			methods: map[classMethod]slowness{}}
	}
	if w.Brief > 0 {
		sh.slow.quick = &h.quick
	}

	sh.t.EachRunning(func(ev *tenure.Event) {
		how := longWork
		if w.Brief > 0 && !ev.IsTask() && !ev.Lingers && sh.t.Age(ev) <= h.ticks(w.Brief) {
			how = briefEvents
		}
		if ev.Seen() > w.Calls {
			sh.slow.noteLong(ev, w.Lingering, how)
		}
		if !ev.Lingers {
			found.Oldest = max(found.Oldest, ev.Seen())
		}
	})

	sh.t.EachPaused(func(ev *tenure.Event) {
		at := pauseDeadline(ev)
		if !at.IsZero() && (found.Deadline.IsZero() || at.Before(found.Deadline)) {
			found.Deadline = at
		}
	})
	return found
}

// pauseDeadline returns when waiting makes an event fail; zero: never. A gateway repeats the call
// that keeps an object in memory, and ignores its failure.
func pauseDeadline(ev *tenure.Event) time.Time {
	r := ev.Data.(*run)
	if e, ok := r.kind.(*socketEvent); ok && e.Method == subscription.MethodResumed {
		return time.Time{}
	}
	return r.call.Deadline
}

// PauseSlowCalls says whether the slow calls of a watched shard wait in their mailboxes. An object
// is served all the same if the deadline of one of its waiting calls is before due.
func (h *Host) PauseSlowCalls(s ring.ShardID, pause bool, due time.Time) {
	sh := h.open(s)
	if sh == nil {
		return
	}
	sh.mu.Lock()
	if sh.slow == nil || !sh.slow.paused && !pause {
		sh.mu.Unlock()
		return
	}

	sh.slow.urgent = nil
	urgent := map[actor.ID]bool{}
	sh.t.EachPaused(func(ev *tenure.Event) {
		if at := pauseDeadline(ev); !at.IsZero() && at.Before(due) {
			urgent[ev.Object] = true
		}
	})
	sh.slow.urgent = urgent

	var waits func(*tenure.Event) bool
	if pause {
		waits = sh.slow.isSlow
	}
	sh.slow.paused = pause
	out := sh.t.PauseSome(nil, waits)
	sh.applyLocked(out)
	sh.do(out)
}

// ForgetSlowCalls ends WatchSlowCalls and PauseSlowCalls.
func (h *Host) ForgetSlowCalls(s ring.ShardID) {
	h.PauseSlowCalls(s, false, time.Time{})
	if sh := h.open(s); sh != nil {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.slow = nil
	}
}
