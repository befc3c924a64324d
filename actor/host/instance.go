package host

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/ledger"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// instance is an activation plus the host's data for it: the value that the constructor returned,
// and the state and storage that it was given. An instance never changes its lease.
type instance struct {
	act    tenure.Activation
	s      *ownedShard
	object hosting.Instance
	state  actor.State
	broken atomic.Pointer[fatal]         // why the activation was reset
	book   atomic.Pointer[ledger.Ledger] // idempotency keys of the object; nil until one is used
	quota  quota
	stage  atomic.Uint32 // isNew, isBegun or isConstructed
	flags  atomic.Uint32

	deadKeys  atomic.Int32  // see deadKeysMost
	stamper   shard.Stamper // guarded by the shard's lock
	occasions *occasions    // nil until a schedule needs it
}

// Flags of an instance.
const (
	readDenied    uint32 = 1 << iota // the lease ended in a read: no stale reply may leave
	guardDeadline                    // see GuardDeadline
	isDropped                        // see construction
	hadSection                       // see takeSection
	restoresNext                     // see RestoreNextSession
)

func (b *instance) has(flag uint32) bool { return b.flags.Load()&flag != 0 }

// Stages of an instance's construction. Host.live counts the instances that are constructed and not
// dropped.
const (
	isNew uint32 = iota
	isBegun
	isConstructed
)

// constructed reports whether the constructor has returned.
func (b *instance) constructed() bool { return b.stage.Load() == isConstructed }

// newActivation allocates an instance together with its activation, to save memory: there may be
// millions.
func (s *ownedShard) newActivation() *tenure.Activation {
	b := &instance{s: s}
	b.act.Data = b
	return &b.act
}

func instanceOf(a *tenure.Activation) *instance { return a.Data.(*instance) }

// id returns the object's ID.
func (b *instance) id() actor.ID { return b.act.Object() }

// ID implements State.ID.
func (b *instance) ID() actor.ID { return b.id() }

// ledger returns the object's ledger of idempotency keys.
func (b *instance) ledger() *ledger.Ledger {
	if b.book.Load() == nil {
		b.book.CompareAndSwap(nil, new(ledger.Ledger))
	}
	return b.book.Load()
}

// prefix returns the prefix of all keys of the object's storage. The slice has room for more bytes.
func (b *instance) prefix(more int) []byte {
	id := b.id()
	return shard.AppendObjectPrefix(make([]byte, 0, len(id.Class)+len(id.Key)+3+more), id.Class,
		id.Key)
}

// Logger implements State.Logger.
func (b *instance) Logger() *slog.Logger {
	log := b.s.h.log.With("object", b.root())
	if b.isNested() {
		log = log.With("facet", b.facetPath())
	}
	return slog.New(&traceHandler{Handler: log.Handler(), b: b})
}

var (
	_ hosting.Backend = (*instance)(nil)
	_ hosting.Runtime = (*instance)(nil)
)

// fatal is the error with which an activation was reset.
type fatal struct {
	err *actor.Error
	all bool // queued events fail with it, too
	// unsure: the event that was running is not to blame, and may have run like the others.
	unsure bool
	// early: the constructor had not returned, so no method has run.
	early bool
}

func (f *fatal) Error() string { return f.err.Error() }
func (f *fatal) Unwrap() error { return f.err }

// of returns the error for one of the events that fail with f.
func (f fatal) of(o actor.Outcome) *actor.Error {
	e := *f.err
	e.Outcome = o
	switch {
	case f.early:
		e.Outcome = actor.DidNotRun
	case f.unsure && o == actor.Ran:
		e.Outcome = actor.MayHaveRun
	}
	return &e
}

// enter begins every access to storage. It checks that ctx belongs to a running event of this
// activation, and that the lease is valid.
func (b *instance) enter(ctx context.Context) (*run, error) {
	if _, err := b.inside(ctx); err != nil {
		return nil, err
	}
	return b.enterAsIs(ctx)
}

// enterAsIs is enter, but leaves a database's changes postponed.
func (b *instance) enterAsIs(ctx context.Context) (*run, error) {
	r, err := b.findEvent(ctx)
	if err != nil {
		return nil, err
	}
	if err := b.broken.Load(); err != nil {
		return nil, err.of(actor.Ran)
	}
	if b.s.over.Load() {
		return nil, b.deny(r, nil)
	}
	if r.lane.Load() != nil {
		if b.s.lease.Valid() {
			return r, nil
		}
		r.waits()
	}
	err = b.s.lease.Check(ctx)
	if errors.Is(err, context.DeadlineExceeded) && r.callersDeadline(ctx) {
		// The caller's deadline must not keep one write of a method and refuse the next.
		err = b.s.lease.Check(context.Background())
	}
	var why *shard.MovedError
	switch {
	case err == nil:
		return r, nil
	case errors.As(err, &why):
		return nil, b.deny(r, why)
	}
	e := waited(b.id(), err, actor.Ran, "waiting for the owner's lease")
	e.Remote = true
	if r.hasWrites() { // the wait must not decide which of the event's writes stay
		return nil, b.cut(e)
	}
	return nil, e
}

// deny refuses an access because the lease is over. Nothing may be written under its token any
// more, and no reply may leave.
func (b *instance) deny(r *run, why *shard.MovedError) error {
	r.deeds.Or(wasDenied)
	if !b.s.over.Load() {
		b.s.lose(why)
	}
	if why == nil {
		b.s.mu.Lock()
		why = b.s.why
		b.s.mu.Unlock()
	}
	return moved(b.id(), b.s.lease, why)
}

func (b *instance) ended() error {
	return &actor.Error{Code: actor.CodeNotInEvent, Outcome: actor.Ran, Remote: true,
		Object: b.id(),
		Message: "storage used after the method had returned: wait in the method for the " +
			"goroutines that it starts"}
}

// Sync implements hosting.Backend.
func (b *instance) Sync(ctx context.Context) error {
	r, wait, err := b.pushAll(ctx)
	if err != nil {
		return err
	}
	return b.settled(ctx, r, wait)
}

// pushAll submits the writes of the event of ctx. wait says when all writes are durable.
func (b *instance) pushAll(ctx context.Context) (r *run, wait chan tenure.Why, err error) {
	if r, err = b.enter(ctx); err != nil {
		return nil, nil, err
	}
	wait, err = b.pushBatch(ctx, r)
	return r, wait, err
}

// pushBatch is pushAll without the changes that a database has postponed.
func (b *instance) pushBatch(ctx context.Context, r *run) (wait chan tenure.Why, _ error) {
	if r.isLarge() {
		r.lockBatch()
		r.forgive()
		r.mu.Unlock()
	}
	wait = make(chan tenure.Why, 1)
	return wait, b.push(ctx, r, wait, false)
}
