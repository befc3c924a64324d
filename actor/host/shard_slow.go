package host

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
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
	methods map[classMethod]bool
	paused  bool
}

type watchedObject struct {
	methods []string // that have been called
	isBusy  bool     // it has had long work
}

type classMethod struct{ class, method string }

// noteStart records a call that begins.
func (c *slowCalls) noteStart(ev *tenure.Event) {
	if ev.IsTask() || ev.Lingers {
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

// noteLong records a long event. Any call of its object may have begun a task or a stream.
func (c *slowCalls) noteLong(ev *tenure.Event) {
	o := c.objects[ev.Object]
	o.isBusy = true
	c.objects[ev.Object] = o

	methods := o.methods
	if !ev.IsTask() && !ev.Lingers {
		methods = []string{ev.Data.(*run).call.Method}
	}
	for _, method := range methods {
		if len(c.methods) < maxSlowMethods {
			c.methods[classMethod{ev.Object.Class, method}] = true
		}
	}
}

// isSlow reports whether a queued event would probably begin long work.
func (c *slowCalls) isSlow(ev *tenure.Event) bool {
	if o, isKnown := c.objects[ev.Object]; isKnown && !o.isBusy {
		return false
	}
	return c.methods[classMethod{ev.Object.Class, ev.Data.(*run).call.Method}]
}

// SlowCalls describes a shard whose hand-over waits.
type SlowCalls struct {
	// Oldest is how many calls of DrainShard have found the oldest event running. Streams and other
	// work that outlasts its event do not count.
	Oldest int
	// Deadline is the first one of the calls that PauseSlowCalls keeps waiting; zero: none.
	Deadline time.Time
}

// WatchSlowCalls learns from the events that more than calls invocations of DrainShard have found
// running. Call it regularly, and ForgetSlowCalls in the end.
func (h *Host) WatchSlowCalls(s ring.ShardID, calls int) (found SlowCalls) {
	sh := h.open(s)
	if sh == nil {
		return found
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.slow == nil {
		sh.slow = &slowCalls{objects: map[actor.ID]watchedObject{}, methods: map[classMethod]bool{}}
	}

	sh.t.EachRunning(func(ev *tenure.Event) {
		if ev.Seen() > calls {
			sh.slow.noteLong(ev)
		}
		if !ev.Lingers {
			found.Oldest = max(found.Oldest, ev.Seen())
		}
	})

	sh.t.EachPaused(func(ev *tenure.Event) {
		at := ev.Data.(*run).call.Deadline
		if !at.IsZero() && (found.Deadline.IsZero() || at.Before(found.Deadline)) {
			found.Deadline = at
		}
	})
	return found
}

// PauseSlowCalls says whether the slow calls of a watched shard wait in their mailboxes.
func (h *Host) PauseSlowCalls(s ring.ShardID, pause bool) {
	sh := h.open(s)
	if sh == nil {
		return
	}
	sh.mu.Lock()
	if sh.slow == nil || sh.slow.paused == pause {
		sh.mu.Unlock()
		return
	}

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
	h.PauseSlowCalls(s, false)
	if sh := h.open(s); sh != nil {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.slow = nil
	}
}
