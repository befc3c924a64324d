package host

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// lastRecordsBytes is the room that a scheduled method or a message leaves in its batch, for the
// next time of the schedule, or for receipt and reply.
const lastRecordsBytes = 1 << 20

// seen is a work.Reader of what an event sees.
type seen struct{ r *run }

func (s seen) Get(key []byte) ([]byte, bool, error) { return instanceOf(s.r.a).read(s.r, key) }

func (s seen) List(start, end []byte, limit int) ([]shard.Write, error) {
	m := merger{limit: limit, maxBytes: math.MaxInt}
	err := instanceOf(s.r.a).merge(s.r, &m, start, end, false)
	ws := make([]shard.Write, len(m.out))
	for i, e := range m.out {
		ws[i] = shard.Write{Key: []byte(e.Key), Value: hosting.SharedBytes(e.Value)}
	}
	return ws, err
}

// work returns the object's schedules, expiry and index entries as r sees them.
func (r *run) work() work.Object { return work.Object{ID: r.Object, Reader: seen{r}} }

// workFailed returns an error of package work as the class's code gets it.
func (b *instance) workFailed(err error) error {
	if _, ok := errors.AsType[*actor.Error](err); ok || err == nil {
		return err
	}
	return b.Fail("reading the object's records", err)
}

// badWork returns the error for input of the class's code that cannot be stored.
func (b *instance) badWork(format string, args ...any) error {
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true,
		Object: b.id(), Message: fmt.Sprintf(format, args...)}
}

// changeWork adds the writes that decide returns to the event's batch.
func (b *instance) changeWork(ctx context.Context,
	decide func(work.Object) ([]shard.Write, error)) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	b.quota.mu.Lock() // goroutines of one event must not decide on the same records
	defer b.quota.mu.Unlock()
	ws, err := decide(r.work())
	if err != nil || len(ws) == 0 {
		return b.workFailed(err)
	}
	if err := b.refuseNested("set a schedule, an index entry or an expiry"); err != nil {
		return err
	}
	if !r.usesWork() {
		ws = append(ws, shard.Write{Key: shard.UsesKey(r.Object.Class), Value: []byte{}})
	}
	return b.add(r, ws, gated)
}

// addLast adds the host's records to the last batch of r, whose method has returned. It first
// undoes transactions that the method has left open: they would take the records with them.
func (b *instance) addLast(r *run, decide func() ([]shard.Write, error)) error {
	if _, err := b.enter(r); err != nil {
		return err
	}
	b.quota.mu.Lock()
	defer b.quota.mu.Unlock()
	r.lockBatch()
	r.pending.Rollback()
	r.mu.Unlock()
	ws, err := decide()
	if err != nil {
		return b.workFailed(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range ws {
		r.pending.Add(w)
	}
	r.pending.Gates = true
	return nil
}

// encodingOf returns the encoding of a stored argument.
func encodingOf(arg []byte) codec.Encoding {
	if len(arg) == 0 {
		return codec.EncodingNone
	}
	return codec.EncodingMsgpack
}

// decode returns a method of the class and its argument.
func (r *run) decode(name string, arg []byte) (*method, hosting.Arg, *actor.Error) {
	m := r.class.method(name)
	if m == nil {
		return nil, hosting.Arg{}, r.class.NoMethod(name)
	}
	decoded, err := m.Decode(encodingOf(arg), arg, r.s.h.opts.Skim)
	return m, decoded, err
}

// Schedule implements actor.State.Schedule.
func (b *instance) Schedule(ctx context.Context, name string, at int64, spec, zone, method string,
	arg []byte) error {
	r, err := b.inside(ctx)
	if err != nil {
		return err
	}
	if _, _, bad := r.decode(method, arg); bad != nil {
		return b.badWork("cannot schedule %.60q: %s", name, bad.Message)
	}
	s := work.Schedule{Name: name, Method: method, Nonce: r.drawNonce(ctx, name, at),
		When: work.When{At: at, Spec: spec, Zone: zone}}
	if ctx.Value(seam.SoonKey{}) != nil {
		s.MarkSoon()
	}
	err = b.changeWork(ctx, func(o work.Object) ([]shard.Write, error) {
		return r.planSchedule(o, s, arg)
	})
	if doubt := s.When.FindDoubt(); doubt != "" && err == nil {
		b.Notice(fmt.Sprintf("in the cron expression %.60q of %s, %s", spec, r.Object.Class, doubt))
	}
	return err
}

// Unschedule implements actor.State.Unschedule.
func (b *instance) Unschedule(ctx context.Context, name string) error {
	return b.changeWork(ctx, func(o work.Object) ([]shard.Write, error) {
		return b.occasions.planChange(o, name, func(o work.Object) ([]shard.Write, error) {
			return o.Unschedule(name)
		})
	})
}

// Schedules implements actor.State.Schedules.
func (b *instance) Schedules(ctx context.Context) (list []actor.Scheduled, _ error) {
	r, err := b.enter(ctx)
	if err != nil {
		return nil, err
	}
	all, err := r.work().Schedules()
	for _, s := range all {
		list = append(list, actor.Scheduled{Name: s.Name, Method: s.Method,
			LastError: s.Failure.Error, Next: time.UnixMilli(s.Shown()).UTC(),
			Tries: s.Failure.Tries})
	}
	return list, b.workFailed(err)
}

// SetExpiry implements actor.Storage.SetExpiry.
func (b *instance) SetExpiry(ctx context.Context, at int64) error {
	return b.changeWork(ctx, func(o work.Object) ([]shard.Write, error) {
		if at != 0 && b.s.h.opts.hasUnsafeClock() { // a good clock might delete the object at once
			return nil, b.badWork("cannot set the expiry: the clock of this node is far from " +
				"those of the others; synchronize the clocks, and call again")
		}
		ws, err := o.SetExpiry(at)
		if len(ws) > 0 && at != 0 {
			ws = append(ws, b.s.work.holds.planExpirySet(o.ID)...)
		}
		return ws, err
	})
}

// Expiry implements actor.Storage.Expiry.
func (b *instance) Expiry(ctx context.Context) (int64, error) {
	r, err := b.enter(ctx)
	if err != nil {
		return 0, err
	}
	at, err := r.work().Expiry()
	return at, b.workFailed(err)
}

// SetIndex implements actor.Storage.SetIndex.
func (b *instance) SetIndex(ctx context.Context, index string, by any, value []byte) (err error) {
	e := work.IndexEntry{Index: index, Value: value}
	if by != nil {
		if e.By, err = work.EncodeBy(by); err != nil {
			return b.badWork("cannot set the entry in the index %.80q: %v", index, err)
		}
	}
	return b.changeWork(ctx, func(o work.Object) ([]shard.Write, error) {
		return o.SetIndex(e)
	})
}
