package host

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/store/shard"
)

// When an event has filled its batch, its further keys, pages and messages overflow into a
// temporary file. Nothing is replicated until the batch would be submitted: see event_parts.go.

// overtime is how long a large event may run whatever its other limits of time. If a clean-up ran
// out of time, each later one would have more to delete.
const overtime = 5 * time.Minute

// largeEvent is what a run needs once it has proved large. The run's lock guards it.
type largeEvent struct {
	until time.Duration // the end of its overtime, by Host.clock
	file  overflowFile
	ended func() // see Options.LargeEvent
	extra int    // is added to Options.MaxEventBytes
	// storing is closed when the parts are folded. It is nil unless they are being stored.
	storing chan struct{}
	// spoiled is the refusal of a write beyond the bound. The writes before it are half of what the
	// method meant, so only a Sync may store them.
	spoiled *actor.Error
	// lacksSpace says that the disk had no room for a statement. If the method then fails, it keeps
	// no writes: the fault is not its own, and each retry would repeat the earlier ones.
	lacksSpace bool
}

// becomeLarge returns r.large, which it makes if necessary. Call it with the run's lock held.
func (r *run) becomeLarge() *largeEvent {
	if r.large == nil {
		h := r.s.h
		r.large = &largeEvent{until: h.clock() + overtime, file: overflowFile{h: h},
			ended: func() {}}
		r.deeds.Or(isLarge)
		if h.opts.LargeEvent != nil && !r.over {
			r.large.ended = h.opts.LargeEvent()
		}
	}
	return r.large
}

func (r *run) isLarge() bool { return r.deeds.Load()&isLarge != 0 }

// lockBatch takes the run's lock, at a time when no other goroutine of the event stores its parts.
// Meanwhile the writes are neither in the batch nor in the object.
func (r *run) lockBatch() {
	r.mu.Lock()
	if r.large != nil {
		r.awaitParts()
	}
}

func (r *run) awaitParts() {
	for r.large.storing != nil {
		done := r.large.storing
		r.mu.Unlock()
		r.waits()
		<-done
		r.mu.Lock()
	}
}

// mayOverflow reports whether the event may write more than a batch. The node's own classes keep to
// a batch, because the node reads their storage without parts.View.
func (r *run) mayOverflow() bool { return !r.s.h.classOf(instanceOf(r.a)).reserved }

// bound returns the weight that the event's keys and pages may reach. Call it with the run's lock
// held.
func (r *run) bound() int {
	if r.large != nil {
		return r.s.h.opts.MaxEventBytes + r.large.extra
	}
	return r.s.h.opts.MaxEventBytes
}

// overflow is addLocked for writes that do not fit into the batch of an event that may overflow.
func (l limiting) overflow(ws []shard.Write, mode writeMode) (limit.Verdict, error) {
	r := l.r
	var alone limit.Batch
	var records []shard.Write
	_, room := r.room()
	for i := range ws {
		switch w := &ws[i]; {
		case !batch.IsData(w):
			records = append(records, *w)
			alone.Bytes += batch.Weight(w)
		case batch.Weight(w) > room:
			return limit.Refuse, tooLarge(r.Object)
		default:
			alone.Keys += batch.Weigh(w)
		}
	}

	after := l.measureBatch()
	_, after.Bytes = r.pending.After(records)
	after.Keys, after.Bytes = after.Keys+alone.Keys, after.Bytes-r.pending.Data()
	if v, err := l.admitLarge(alone, after, mode); v != limit.Proceed {
		return v, err
	}

	if l.deletesInParts(ws, mode) {
		return limit.Sync, nil
	}
	if err := r.holdOverflow(after.Keys + r.pending.Data()); err != nil {
		l.spoilCall(err)
		return limit.Refuse, err
	}

	r.beginOverflow()
	for i := range ws {
		if !batch.IsData(&ws[i]) {
			r.pending.Add(ws[i])
		} else if err := r.pending.Spill(&ws[i]); err != nil {
			return limit.Refuse, r.spoil(r.explainFile(err), true)
		}
	}
	return limit.Proceed, nil
}

// deletesInParts reports whether an event must sync before it deletes more keys, because the disk
// has no room to delete them together. Call it with the run's lock held.
func (l limiting) deletesInParts(ws []shard.Write, mode writeMode) bool {
	r, event := l.r, l.describe()
	event.Whole = event.Whole || mode&unsplit != 0
	hasValues := r.large != nil && r.large.file.size > 0
	if len(ws) == 0 || !ws[0].Delete || hasValues || r.pending.IsEmpty() || !event.MaySync() {
		return false
	}

	bytes := r.pending.Data()
	if o := r.pending.Overflow; o != nil {
		bytes += o.Bytes()
	}
	// After a sync the event is no longer whole, and parts would only write each key twice.
	return event.Split || r.s.h.opts.measureDisk().IsFilledBy(uint64(bytes))
}

// overflowMessage is overflow for the record of a new message.
func (l limiting) overflowMessage(record []byte) (limit.Verdict, error) {
	r := l.r
	if r.over {
		return limit.Refuse, r.b.ended()
	}

	alone, after := limit.Batch{Keys: limit.Weigh(0, len(record))}, l.measureBatch()
	after.Keys += alone.Keys
	if v, err := l.admitLarge(alone, after, gated); v != limit.Proceed {
		return v, err
	}

	r.beginOverflow()
	if err := r.pending.SpillMessage(record); err != nil {
		return limit.Refuse, r.spoil(r.explainFile(err), true)
	}
	return limit.Proceed, nil
}

// beginOverflow gives the batch an overflow, if it has none. Call it with the run's lock held.
func (r *run) beginOverflow() {
	if r.pending.Overflow == nil {
		r.pending.Overflow = batch.NewOverflow(r.root(), &r.becomeLarge().file)
	}
	r.pending.Gates = true
}

// admitLarge judges an operation by the bound. Call it with the run's lock held.
func (l limiting) admitLarge(alone, after limit.Batch, mode writeMode) (limit.Verdict, error) {
	r, event := l.r, l.describe()
	event.Whole = event.Whole || mode&unsplit != 0

	switch v := event.AdmitWrite(alone, after); {
	case v != limit.Refuse:
		return v, nil
	case after.Keys <= event.Batch.Keys:
		return v, r.refuseWrite("the event's schedules and index entries would have "+
			"%d bytes, and at most %d are allowed", after.Bytes, event.Batch.Bytes)
	}

	err := r.refuseWrite("the event would write more than %d MiB, counting each key as at "+
		"least %d bytes", event.Batch.Keys>>20, limit.Weigh(0, 0))
	l.spoilCall(err)
	return limit.Refuse, err
}

func (r *run) refuseWrite(format string, args ...any) *actor.Error {
	return &actor.Error{Code: actor.CodeBatchTooLarge, Outcome: actor.Ran, Remote: true,
		Object:  r.Object,
		Message: "cannot write: " + fmt.Sprintf(format, args...) + "; call Sync first, or write less"}
}

// spoilCall makes a call store nothing after a write was beyond the bound. What the host retries
// has its own rules: see limit.Failure. Call it with the run's lock held.
func (l limiting) spoilCall(err *actor.Error) {
	if l.state() == nil && !l.r.pending.IsEmpty() {
		l.r.spoil(err, false)
	}
}

// spoil keeps the unsubmitted writes from being stored, and returns err. If forGood is set, not
// even a Sync or a rollback saves the event. Call it with the run's lock held.
func (r *run) spoil(err *actor.Error, forGood bool) *actor.Error {
	own := *err
	own.Reset = true
	r.becomeLarge().spoiled = &own
	if forGood {
		r.b.broken.CompareAndSwap(nil, &fatal{err: &own})
	}
	return err
}

// forgive lets the event store its writes again. Call it with the run's lock held.
func (r *run) forgive() {
	if r.large != nil && r.b.broken.Load() == nil {
		r.large.spoiled = nil
	}
}

// explainFile returns the error of an event whose temporary file has failed.
func (r *run) explainFile(err error) *actor.Error {
	if errors.Is(err, errFileFull) || errors.Is(err, syscall.ENOSPC) {
		r.s.h.counts.noSpace.Add(1)
		return noSpaceError(r.Object)
	}

	r.s.h.log.Error("cannot use the temporary file of a large event", "object", r.root(),
		"error", err)
	e := storageError(r.Object, err)
	e.Remote, e.Reset = true, true
	return e
}

// lookUp returns what the event has written under a key. Call it with the run's lock held.
func (r *run) lookUp(key []byte) (value []byte, present, found bool, _ error) {
	if o := r.pending.Overflow; o != nil {
		w, found, err := o.Lookup(key)
		if err != nil {
			return nil, false, false, r.spoil(r.explainFile(err), true)
		}
		if found {
			return w.Value, !w.Delete, true, nil
		}
	}

	value, present, found = r.pending.Lookup(key)
	return value, present, found, nil
}

// WriteWhole calls write, which adds pages of about so many bytes in many calls. If it fails, none
// of them stays. The event's bound grows to extra bytes beyond the usual one.
func (b *instance) WriteWhole(ctx context.Context, bytes, extra int, write func() error) error {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return err
	}

	l, whole := limiting{r}, &savepoint{r: r}
	err = l.admit(func() (limit.Verdict, error) {
		if r.over {
			return limit.Refuse, b.ended()
		}
		if !r.mayOverflow() { // each write is judged by the batch's room instead
			whole.m = r.pending.Mark()
			return limit.Proceed, nil
		}
		if _, room := r.room(); bytes > room {
			large := r.becomeLarge()
			large.extra = max(large.extra, extra)
		}

		after := l.measureBatch()
		after.Keys += bytes
		v, err := l.admitLarge(limit.Batch{Keys: bytes}, after, gated)
		if v == limit.Proceed {
			whole.m = r.pending.Mark()
		}
		return v, err
	})
	if err != nil {
		return err
	}

	defer whole.undo(true)
	if err := write(); err != nil {
		return err
	}
	if !whole.Commit() {
		return b.badWork("cannot store the pages: another goroutine of the event has begun or " +
			"ended a transaction meanwhile; use storage from one goroutine at a time")
	}
	return nil
}

// ExceedBound says that a statement was refused with err, because it alone is beyond the bound.
func (b *instance) ExceedBound(ctx context.Context, err error) {
	if r, _ := ctx.Value(runKey{}).(*run); r != nil {
		r.lockBatch()
		defer r.mu.Unlock()
		limiting{r}.spoilCall(&actor.Error{Code: actor.CodeBatchTooLarge, Outcome: actor.Ran,
			Remote: true, Object: r.Object, Message: err.Error()})
	}
}

// LackSpace says that a statement has failed, because the disk has no room for it.
func (b *instance) LackSpace(ctx context.Context) {
	if r, _ := ctx.Value(runKey{}).(*run); r != nil && (r.isLarge() || r.hasWrites()) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.becomeLarge().lacksSpace = true
	}
}

// BeginOvertime says that the event of ctx is about to write more than a batch.
func (b *instance) BeginOvertime(ctx context.Context) {
	if r, _ := ctx.Value(runKey{}).(*run); r != nil && !r.isLarge() {
		r.waits()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.becomeLarge()
	}
}

// InOvertime reports whether the event of ctx is large, and may go on beyond its limits of time.
func (b *instance) InOvertime(ctx context.Context) bool {
	r, _ := ctx.Value(runKey{}).(*run)
	return r != nil && r.inOvertime()
}

func (r *run) inOvertime() bool {
	if !r.isLarge() {
		return false
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	return r.large.storing != nil || r.s.h.clock() < r.large.until
}

// TakesSmallWrites reports whether no limit is near that could refuse some dozens of small writes
// by the event of ctx.
func (b *instance) TakesSmallWrites(ctx context.Context) bool {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || b.limit() != 0 || r.isLarge() || (spacing{r}).IsLow() {
		return false
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	keys, size := r.pending.After(nil)
	return keys < actor.MaxBatchKeys/4 && size < actor.IdempotentBatchBytes/8
}
