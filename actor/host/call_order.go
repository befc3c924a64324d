package host

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor/host/tenure"
)

// Order is a call's place among the calls of one reference.
//
// A caller sends a call with an idempotency key again if its reply is lost, and that reply may have
// been a refusal. So after such a refusal, the later calls that are already in the mailbox must not
// run: they would overtake it.
//
// The host may hold a shard's lock when it calls the methods, so they must not block.
type Order interface {
	// NoteRefusal is called when the call is refused, before a later call of the object can begin.
	NoteRefusal()
	// WouldOvertake reports whether an earlier call was refused and may come again.
	WouldOvertake() bool
}

// noteRefusal tells the Order of r, if it has one, that r will not run.
func (r *run) noteRefusal() {
	if c, ok := r.kind.(*Call); ok && c.Order != nil {
		c.Order.NoteRefusal()
	}
}

// MoveOrder is an Order that hears when the lease ends under its call.
//
// A call that has not begun then is refused, and its caller sends it again. But it may wait for a
// CPU for seconds before it notices. If this node owned the shard again by then, later calls would
// overtake it.
type MoveOrder interface {
	Order
	// NoteMove is called when the lease ends, unless the call is known to have begun. From then on,
	// WouldOvertake is true for those behind it.
	NoteMove()
}

// noteMove tells the Order of an event that its lease has ended. Call it with the lock held. An
// event that is outside has begun, and later calls need not wait for its end.
func noteMove(ev *tenure.Event) {
	r := ev.Data.(*run)
	if c, ok := r.kind.(*Call); ok && !r.isOutside() {
		if o, ok := c.Order.(MoveOrder); ok {
			o.NoteMove()
		}
	}
}

// SeriesOrder is the Order of a call that belongs to a transport.Series. If a reset or the end of
// the lease fails it, the calls behind it must not begin on the next instance.
type SeriesOrder interface {
	Order
	// NoteReset is called when the call is about to fail so, before a later call of the object can
	// begin. From then on, WouldOvertake is true for those behind it.
	NoteReset()
	// Enter is called before the call runs JavaScript. It reports whether the call may do so: it
	// has entered before, or would not overtake. Enter and HasEntered are called with the turn.
	Enter() bool
	HasEntered() bool
}

// findSeries returns nil unless r is a call of a series.
func (r *run) findSeries() SeriesOrder {
	if c, ok := r.kind.(*Call); ok {
		o, _ := c.Order.(SeriesOrder)
		return o
	}
	return nil
}

// noteReset tells the series of an event, if it has one, that the event fails.
func noteReset(ev *tenure.Event) {
	if o := ev.Data.(*run).findSeries(); o != nil {
		o.NoteReset()
	}
}

// noteResets is noteReset for the events in progress on a, and for the queued ones if these fail
// too. Call it with the lock held, before the Tenure drops a. The errors wait at the output gate,
// so noting them when they leave would be too late.
func noteResets(a *tenure.Activation, queuedFail bool) {
	if a.IsGone() {
		return
	}
	a.EachInProgress(noteReset)
	if queuedFail {
		a.EachQueued(noteReset)
	}
}

// errOvertakes ends a call that has waited for a new script behind one that the old script fails.
var errOvertakes = errors.New("an earlier call of the same reference did not run")

// EnterScript notes that the event of ctx begins to run JavaScript. If it returns an error, the
// event must end with that instead.
func (b *instance) EnterScript(ctx context.Context) error {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil {
		return nil
	}
	if o := r.findSeries(); o != nil && !o.Enter() {
		return errOvertakes
	}
	return nil
}

// ReplaceScript notes that the events which have entered the script will fail, although the
// activation stays. They learn that only when they have the turn, perhaps after later calls. It
// ends the nested activations, which belong to the old script.
func (b *instance) ReplaceScript() {
	b.s.mu.Lock()
	defer b.s.do(nil)
	b.s.endDescendants(b, "the facet's parent has restarted")
	b.stamper = 0 // the next script may be of another version
	b.act.EachInProgress(func(ev *tenure.Event) {
		if o := ev.Data.(*run).findSeries(); o != nil && o.HasEntered() {
			o.NoteReset()
		}
	})
}
