package flow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
)

// Event is the argument of a run's method Signal. [Flow.Wait] of the same name gets its value.
type Event struct {
	Name  string
	Value any
}

// Status is the result of a run's method Status.
type Status struct {
	// State is running, undoing, stuck, done or failed. It is empty before Start.
	State string
	// Step is where the run is. After a failure, it is the last step before the undoing.
	Step string
	// Error says why the run is stuck, undoes or has failed, or why the last attempt of Step has.
	Error   string
	Version int // of the code that started the run
}

// Define makes a class whose objects are runs of fn. They have these methods:
//
//	Start(A)        stores the argument, and lets the run begin; a second Start does nothing
//	Status() Status says how far the run has come
//	Signal(Event)   stores an event for Flow.Wait; the first of a name wins
//	Cancel()        lets the next step that is not finished fail with actor.Fail("canceled")
//
// Cancel lets a running attempt or Call end first, and does not stop the undoing. A Signal or a
// Cancel that comes before Start is kept. The class's other methods are [actor.Internal].
//
// version is positive. It is also the class's [actor.StateVersion], so older code leaves a run
// alone once newer code has touched it.
func Define[A any](name string, version int, fn func(*Flow, A) error,
	opts ...actor.ClassOption) actor.Class {
	newObject := func(ctx context.Context, s *actor.State) (*object[A], error) {
		o := &object[A]{run: run{s: s, host: hostOf(s)}, version: version, fn: fn}
		_, err := s.Storage().Get(ctx, journal.RunKey, &o.head)
		return o, err
	}
	if fn == nil {
		newObject = nil // Class.Err reports that
	}
	return actor.Define(name, newObject, append(slices.Clip(opts), actor.Interleaved(),
		actor.StateVersion(version, nil), actor.Internal(wakeMethod, replyMethod))...)
}

// Stored schedules and messages name these methods.
const (
	wakeMethod  = "Wake"
	replyMethod = "Replied"
)

// object has the methods of a run. It is interleaved, so they answer while a step runs.
//
// What a method wrote before an error stays. So each wakes the run before it stores the reason: a
// pass too many does no harm, and one too few would leave the run waiting forever.
type object[A any] struct {
	run
	version int
	fn      func(*Flow, A) error
}

func (o *object[A]) Start(ctx context.Context, arg A) error {
	head := o.head
	if head.State != "" {
		return nil
	}
	if err := o.wakeAt(ctx, now()); err != nil {
		return err
	}
	head.State, head.Version, head.Nonce, head.Started = journal.Running, o.version, deriveNonce(ctx),
		now()
	if err := o.save(ctx, head, nil, map[string]any{journal.ArgumentKey: arg}); err != nil {
		return err
	}
	o.steps = journal.Steps{}
	return o.s.Storage().SetExpiry(ctx, time.Time{}) // see notify
}

func (o *object[A]) Status(context.Context) (Status, error) {
	return Status{o.head.State, o.head.Step, o.head.Error, o.head.Version}, nil
}

// Signal refuses with errors that have names. Others would be retried forever if the event came as
// a message, and would hold up the sender's later ones.
func (o *object[A]) Signal(ctx context.Context, e Event) error {
	if err := journal.CheckName(e.Name); err != nil {
		return actor.Fail("bad-event", "%v", err)
	}
	value, err := actor.Marshal(e.Value)
	if err == nil && len(value) > journal.MaxEvent {
		err = fmt.Errorf("it has %d bytes, and at most 64 KiB are allowed", len(value))
	}
	if err != nil {
		return actor.Fail("bad-event", "cannot store the value of the event %q: %v", e.Name, err)
	}
	head, key := o.head, journal.EventKey+e.Name
	if _, known, err := actor.Get[actor.Raw](ctx, o.s.Storage(), key); known || err != nil ||
		head.Over() {
		return err
	}
	if err := o.load(ctx); err != nil {
		return err
	}
	// A run that is stuck or held makes its pass late. That would take the event as in time.
	if s := o.steps[e.Name]; s != nil && s.TooLate(now()) {
		return nil
	}
	awaited := head.Step == e.Name
	if head.Events++; head.Events > journal.MaxEvents && !awaited {
		return actor.Fail("too-many-events", "cannot store the event %q: the run has 1,000 "+
			"events, "+
			"which is the limit", e.Name)
	}
	if err := o.notify(ctx, awaited); err != nil {
		return err
	}
	return o.save(ctx, head, nil, map[string]any{key: actor.Raw(value)})
}

func (o *object[A]) Cancel(ctx context.Context) error {
	head := o.head
	if !head.Cancelable() {
		return nil
	}
	if err := o.notify(ctx, true); err != nil {
		return err
	}
	head.Cancel = true
	return o.save(ctx, head, nil, nil)
}

// Replied stores the result of a Call.
func (o *object[A]) Replied(ctx context.Context, reply actor.Reply) error {
	if !o.head.Active() {
		return o.notify(ctx, false) // the receipt of the reply must not keep a deleted run forever
	}
	if err := o.load(ctx); err != nil {
		return err
	}
	_, name, _ := strings.Cut(reply.Tag, "/")
	stored := o.steps[name]
	if stored == nil || stored.Tag != reply.Tag || stored.Finished() {
		return nil
	}
	if err := o.notify(ctx, true); err != nil {
		return err
	}
	s := *stored
	err := o.finish(ctx, &s, reply.Value, reply.Err)
	if err == nil {
		err = o.save(ctx, o.head, &s, nil)
	}
	o.host.Label(ctx, name, s.Err())
	return err
}

// Wake makes a pass. If anybody but the run's schedule calls it, it makes that due.
func (o *object[A]) Wake(ctx context.Context) error {
	switch {
	case !o.head.Active():
		return nil
	case actor.Due(ctx).IsZero() || o.passing:
		return o.notify(ctx, true)
	}
	if err := o.load(ctx); err != nil {
		return err
	}
	o.passing = true
	defer func() { o.passing = false }()
	return o.newPass(ctx).execute(func(f *Flow) error {
		var arg A
		if !f.read(journal.ArgumentKey, &arg, "the argument") {
			return ErrSuspended
		}
		return o.fn(f, arg)
	})
}
