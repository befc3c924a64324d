package host

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
)

// stallTime is how long an outbox must stand still before doctor names the method that waits for
// it, and before that method may stretch its bound.
const stallTime = time.Minute

// retried is embedded in the kinds of events that the host runs again if they fail. The run's lock
// guards it.
type retried struct {
	stride  limit.Stride
	granted int          // see limit.Event
	split   bool         // the host has synced in the middle of the method
	calls   []actor.Code // see limit.Failure
}

func (x *retried) roomState() *retried { return x }

// limiting carries out the decisions of package limit for one event.
type limiting struct{ r *run }

// state returns nil if the host does not retry the event.
func (l limiting) state() *retried {
	if k, ok := l.r.kind.(interface{ roomState() *retried }); ok {
		return k.roomState()
	}
	return nil
}

// describe returns the event as package limit sees it. Call it with the run's lock held.
func (l limiting) describe() limit.Event {
	r := l.r
	keys, size := r.room()
	if r.mayOverflow() {
		keys = r.bound()
	}
	e := limit.Event{Atomic: r.class.Options().Atomic,
		Whole: r.pending.Top != nil || !instanceOf(r.a).constructed(),
		Limits: limit.Limits{Batch: limit.Batch{Keys: keys, Bytes: size, Sent: limit.MaxSent},
			Waiting: post.MaxWaiting, Excess: limit.MaxExcess}}
	if x := l.state(); x != nil {
		e.Retried, e.Granted, e.Split = true, x.granted, x.split
		_, e.Message = r.kind.(*messageEvent)
	}
	return e
}

// measureBatch returns the size of the unsubmitted writes. Call it with the run's lock held.
func (l limiting) measureBatch() (b limit.Batch) {
	p := &l.r.pending
	switch {
	case p.Overflow != nil:
		b.Keys, b.Bytes = p.Overflow.Weight(), p.Bytes()-p.Data()
	case l.r.mayOverflow():
		b.Bytes = p.Bytes() - p.Data()
	default:
		b.Keys, b.Bytes = p.After(nil)
	}
	return b
}

// measure returns the sizes of the batch and the outbox. Call it with the run's lock held.
func (l limiting) measure() (b limit.Batch, o limit.Outbox) {
	r := l.r
	b = l.measureBatch()
	r.s.mu.Lock()
	o.Count, o.Bytes = r.s.work.office.Waiting(r.Object), r.s.work.office.Weight(r.Object)
	r.s.mu.Unlock()
	if b.Sent = int(r.pending.Sent); b.Sent > 0 {
		o.Count, o.Bytes = o.Count+b.Sent, o.Bytes+b.Bytes+b.Sent*post.Overhead
	}
	spilled, bytes := r.pending.Overflow.Sent()
	o.Count, o.Bytes = o.Count+spilled, o.Bytes+bytes+spilled*post.Overhead
	return b, o
}

// admit calls try with the run's lock held, and makes the room that it asks for, until it proceeds
// or fails.
func (l limiting) admit(try func() (limit.Verdict, error)) error {
	r := l.r
	var wait outboxWait
	for {
		r.lockBatch()
		v, err := try()
		written := !r.pending.IsEmpty()
		if v == limit.Refuse {
			l.noteRefusal()
		}
		r.mu.Unlock()
		switch {
		case err != nil || v == limit.Proceed:
			if wait.reported {
				r.s.recovers(l.failingKey())
			}
			return err
		case written:
			err = l.sync()
		default:
			err = wait.pause(l)
		}
		if err != nil {
			return err
		}
	}
}

// admitTransaction makes room before a transaction begins.
func (l limiting) admitTransaction() error {
	x := l.state()
	if x == nil {
		return nil
	}
	return l.admit(func() (limit.Verdict, error) {
		b, o := l.measure()
		return l.describe().AdmitTransaction(&x.stride, b, o), nil
	})
}

// sync ends the batch in the middle of the method. No deadline ends its wait: the batch may be
// stored by then, and a retry would repeat it.
func (l limiting) sync() error {
	r, x := l.r, l.state()
	r.mu.Lock()
	first := !x.split
	r.mu.Unlock()
	if first {
		r.markSync()
	}
	if err := l.storeBatch(); err != nil {
		return err
	}
	r.mu.Lock()
	x.split = true
	r.mu.Unlock()
	if first {
		r.s.h.log.Warn("a method has reached the limit of its writes or its outbox, and was synced",
			"effect", "if it fails or its node dies now, its retry repeats what it has written",
			"advice", "do the work by pages, each in an event of its own",
			"object", r.Object, "method", r.calledName())
	}
	return nil
}

// storeBatch is Sync for the batch alone, because a database may be in the middle of its commit.
func (l limiting) storeBatch() error {
	b, ctx := l.r.b, context.WithoutCancel(l.r)
	if _, err := b.enterAsIs(ctx); err != nil {
		return err
	}
	wait, err := b.pushBatch(ctx, l.r)
	if err != nil {
		return err
	}
	return b.settled(ctx, l.r, wait)
}

// outboxWait is one operation's wait for messages to leave. The zero value is ready.
type outboxWait struct {
	delay    time.Duration
	count    int       // of the outbox,
	since    time.Time // which has not changed since then
	awaited  bool      // another object has waited for this one since then
	reported bool
}

// pause waits a moment. The event keeps its turn, because Send lets no other event in.
//
// The wait does not count for the method's time, or its retry would send everything again. But the
// receivers may be waiting for this object, and a hand-over stops deliveries until the event ends.
// The bound stretches in both cases, or the wait would never end.
//
// The context of a message's method is an exception: it still expires after Options.AlarmTimeout
// (15 minutes by default), which stops the method's calls and SQL statements.
func (w *outboxWait) pause(l limiting) error {
	r := l.r
	defer r.b.Untimed(r)()
	r.b.Extend(r, 0)
	if al, ok := r.kind.(*alarmEvent); ok {
		al.limit.Reset(r.s.h.opts.AlarmTimeout)
	}
	w.delay = min(2*w.delay+10*time.Millisecond, time.Second)
	if err := l.sleep(w.delay); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return r.b.ended()
	}
	_, o := l.measure()
	if o.Count != w.count {
		w.count, w.since, w.awaited = o.Count, time.Now(), false
	}
	w.awaited = w.awaited || l.isAwaited()
	stalled := time.Since(w.since) >= stallTime
	if stalled && w.awaited || r.s.leaving.Load() != 0 {
		l.state().granted = l.describe().Stretch(o)
	}
	if stalled {
		w.reported = true
		l.report("it waits, because the object's outbox is full and no message leaves; see with "+
			"inspect what holds them up", false)
	}
	return nil
}

// sleep waits for d, or until the shard applies a batch. It fails if the event can no longer write.
func (l limiting) sleep(d time.Duration) error {
	r := l.r
	r.s.mu.Lock()
	why, applied := r.s.t.Broken(&r.Event), r.s.awaitSpace()
	r.s.mu.Unlock()
	if why == 0 {
		_ = new(spaceWait).wait(nil, d, applied)
	}
	return r.b.standing(r)
}

// isAwaited reports whether a message or another object's call is in the mailbox.
func (l limiting) isAwaited() (yes bool) {
	l.r.s.mu.Lock()
	defer l.r.s.mu.Unlock()
	l.r.a.EachQueued(func(ev *tenure.Event) {
		other := ev.Data.(*run)
		m, isMessage := other.kind.(*messageEvent)
		if own, ok := l.r.kind.(*messageEvent); ok && isMessage && m.env.From == own.env.From &&
			m.env.Seq == own.env.Seq {
			return // the running message is delivered again
		}
		yes = yes || isMessage || len(other.call.Chain) > 0
	})
	return yes
}
