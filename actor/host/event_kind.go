package host

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// kind holds the behaviour that differs between calls, tasks, messages and what falls due.
// Everything else is the same for all events.
type kind interface {
	// execute runs the event's code, after its own checks and run.activate.
	execute(r *run) ending
	// lastBatch adds writes that must take effect together with the event's remaining writes. It is
	// called with the shard's lock held, and again if the lease was too busy.
	lastBatch(r *run, writes []shard.Write) []shard.Write
	// submitted is called with the shard's lock held, after the last batch, if any, is submitted.
	submitted(r *run)
	// respond sends the result, which may now leave. Other events may share it, if they waited for
	// the same constructor and it failed.
	respond(r *run, res *Result)
	// refuse handles an event that the Tenure has refused.
	refuse(r *run, why tenure.Why, o actor.Outcome, lost *shard.MovedError)
}

// dueKind is the kind of an event that the scheduler has delivered. The next owner delivers it
// again.
type dueKind interface {
	kind
	// await makes the scheduler try again after some milliseconds. The event has not failed.
	await(millis int64)
}

var (
	_ kind = (*Call)(nil)
	_ kind = task{}
	_ kind = (*chore)(nil)
	_ kind = (*messageEvent)(nil)

	_ dueKind = (*alarmEvent)(nil)
	_ dueKind = (*scheduleEvent)(nil)
	_ dueKind = (*dueChore)(nil)
)

// task is the function given to State.WaitUntil. It has no caller.
type task struct {
	fn     func(context.Context) error
	origin string // the method of the call that has led to the task; empty if unknown
}

func (t task) execute(r *run) ending {
	if e := r.joinInquiry(); e != notEnded {
		return e
	}
	if e := r.activate(); e != notEnded {
		return e
	}
	if err := t.fn(r); err != nil {
		r.settle(err, false)
		r.s.h.log.Warn("a task of WaitUntil failed", "object", r.root(), "error", err)
		r.res.Err = hosting.Returned(err) // for the tail record
	}
	return returned
}

func (task) lastBatch(_ *run, writes []shard.Write) []shard.Write { return writes }
func (task) submitted(*run)                                       {}
func (task) respond(*run, *Result)                                {}

func (task) refuse(r *run, why tenure.Why, _ actor.Outcome, _ *shard.MovedError) {
	r.s.h.log.Warn("a task of WaitUntil was dropped with its activation",
		"object", r.root(), "reason", why.String())
}
