package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/actor/host/list"
)

// An activation with a shard.NestedKey has a mailbox and gates like any other, but the driver
// decides how long it lives. It is never evicted, and after a reset its queued events wait for
// EndNested instead of starting on a new activation.

// idleList returns the list that holds a while nothing is in progress on it.
func (t *Tenure) idleList(a *Activation) *list.List[Activation] {
	if a.nested {
		return &t.idleNested
	}
	return &t.idle
}

// EndNested is Break for the object id, which may have queued events but no activation.
func (t *Tenure) EndNested(out []Action, id actor.ID, running, queued any) []Action {
	o := t.objects.find(id)
	if o == nil {
		return out
	}
	if o.act != nil {
		return t.Break(out, o.act, running, queued)
	}

	out = t.failQueued(out, o, &End{Reply: queued}, t.round, t.next)
	t.forget(o)
	return out
}

// KeepIf makes eviction spare the activations for which keeps returns true. ticks is how long the
// activation had to be idle. keeps may call only HasRested.
func (t *Tenure) KeepIf(keeps func(a *Activation, ticks uint64) bool) { t.keeps = keeps }

// HasRested reports whether an object has no work and no unapplied writes, and has been idle for at
// least so many ticks.
func (t *Tenure) HasRested(id actor.ID, ticks uint64) bool {
	o := t.objects.find(id)
	return o == nil || o.mailbox == noMailbox && o.dirty.First == nil &&
		(o.act == nil || t.tick-o.act.since >= ticks)
}

// AwaitBatch wakes waiter once all batches up to pos are applied, or the token is lost.
func (t *Tenure) AwaitBatch(out []Action, pos uint64, waiter any) []Action {
	return t.await(out, t.notes, pos, waiter)
}

// ForgetCache drops what a's object remembers of the shard's state. Call it if another object of
// the same tree may have written to its keys.
func (t *Tenure) ForgetCache(a *Activation) {
	v := a.o.overlay
	v.trim(0)
	if v.listing != nil {
		v.listing.gaps = scan.Gaps{}
	}
}
