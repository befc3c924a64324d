package sim

import (
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// With Profile.Limits, some methods begin with a burst of writes and messages, under limits so tiny
// that they strike in its middle. Package limit decides; this file plays the host around it.

const limitsRule = "I28 limits"

// Each write and each message counts as one byte.
var tinyLimits = limit.Limits{Batch: limit.Batch{Keys: 4, Bytes: 4, Sent: 4}, Waiting: 2, Excess: 4}

// burst is the first part of one attempt.
type burst struct {
	*job
	w      *world
	event  limit.Event
	stride limit.Stride
	size   limit.Batch
	shape  burstShape
	left   int // operations
	waits  int // pauses since the last operation
	finish func(ok bool)
}

type burstShape int

const (
	noTransaction     burstShape = iota
	oneTransaction               // around all operations
	smallTransactions            // one around each write
	burstShapes
)

// withBurst returns rest, perhaps with a burst before it. then ends a method whose burst fails.
func (j *job) withBurst(f fact, rest func(), then func(ok bool)) func() {
	w := j.s.r.n.w
	if !w.cfg.Profile.Limits || w.quiet() || !w.chance(0.15) {
		return rest
	}
	b := &burst{job: j, w: w, shape: burstShape(w.pick(int(burstShapes))), left: 1 + w.pick(10),
		event: limit.Event{Limits: tinyLimits, Retried: f.kind != called,
			Message: f.kind == received, Atomic: groupOf(j.ev.Object) == 1}}
	b.finish = func(ok bool) {
		if ok {
			rest()
		} else {
			then(false)
		}
	}
	return b.step
}

func (b *burst) outbox() limit.Outbox {
	n := b.s.work.office.Waiting(b.ev.Object) + b.size.Sent
	return limit.Outbox{Count: n, Bytes: n}
}

// step tries the next operation. The calm ends a burst, so that the work dies down.
func (b *burst) step() {
	switch {
	case b.w.quiet(), b.left == 0 && b.w.chance(0.8):
		b.finish(true)
		return
	case b.left == 0:
		b.settle([]error{errOwn, actor.ErrStorageFull}[b.w.pick(2)])
		return
	}
	e, v, sends := b.event, limit.Proceed, b.shape != smallTransactions && b.left%4 != 0
	if b.shape == smallTransactions {
		v = e.AdmitTransaction(&b.stride, b.size, b.outbox())
	}
	e.Whole = b.shape != noTransaction && v == limit.Proceed
	if sends {
		v = e.AdmitSend(b.size, b.outbox())
		b.checkBound(v)
	}
	after := b.size
	after.Bytes++
	if v == limit.Proceed {
		v = e.AdmitWrite(limit.Batch{Bytes: 1}, after)
	}
	switch {
	case v == limit.Proceed:
		b.size, b.left, b.waits = after, b.left-1, 0
		b.write(sends)
		b.later(0, b.step)
	case v == limit.Refuse && e.Retried && !e.Atomic && b.shape != oneTransaction:
		b.w.fail(limitsRule, "a limit fails in a method of %v that could sync", b.ev.Object)
	case v == limit.Refuse:
		b.settle(actor.ErrOverloaded)
	case !e.Retried || e.Atomic || e.Whole:
		b.w.fail(limitsRule, "a limit splits what must be one batch: %+v", e)
	default:
		b.makeRoom()
	}
}

// checkBound checks that messages stop at the bound, and do not wait before it.
func (b *burst) checkBound(v limit.Verdict) {
	bound := tinyLimits.Excess
	if b.event.Message {
		bound *= 2
	}
	full := b.outbox().Count >= tinyLimits.Waiting+max(bound, b.event.Granted)
	if full && v == limit.Proceed || !full && v == limit.Wait {
		b.w.fail(limitsRule, "the outbox %+v gets the verdict %d: %+v", b.outbox(), v, b.event)
	}
}

func (b *burst) write(sends bool) {
	if sends {
		b.size.Sent++
		b.send(&post.Message{Origin: b.s.work.office.Origin(), To: b.w.aWorker(), Method: "Do"})
		return
	}
	b.add([]shard.Write{{Key: b.dataKey(), Value: fmt.Append(nil, b.s.work.memory[b.a])}})
}

func (b *burst) makeRoom() {
	b.size = (limit.Batch{})
	if len(b.writes) > 0 {
		b.submit()
		b.s.do(b.s.t.Await(nil, b.a, func(tenure.Why) { b.later(0, b.step) }))
		return
	}
	if b.waits++; b.waits > 3 {
		b.a.EachQueued(func(*tenure.Event) { b.event.Granted = b.event.Stretch(b.outbox()) })
	}
	b.later(timing.Tick, b.step)
}

var errOwn = errors.New("the application's own error")

// settle ends the attempt with err.
func (b *burst) settle(err error) {
	e, written := b.event, len(b.writes) > 0
	drops := limit.Failure{Err: err, Again: e.Retried, Atomic: e.Atomic, Written: written}.Drops()
	if want := e.Atomic || e.Retried && err != errOwn; written && drops != want {
		b.w.fail(limitsRule, "after %q, the writes of %+v are dropped: %v", err, e, drops)
	}
	if drops {
		b.writes, b.facts, b.dropped = nil, nil, true
	}
	b.finish(false)
}

// endDropped stores the host's records of an attempt that has lost its writes, and resets the
// object.
func (j *job) endDropped(ok bool) {
	var out []tenure.Action
	if len(j.writes) > 0 && j.s.t.Broken(&j.ev) == 0 {
		out = j.s.t.Submit(nil, j.a, j.batch())
	}
	j.s.do(j.s.t.Reset(out, &j.ev, tenure.End{Reply: ok, Touched: true, Proved: j.proved}, nil, nil))
}
