package flow

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/traits"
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
	// At a Call it is the last error of the message. At a Wait it names an event that did not fit.
	Error   string
	Version int // of the code that started the run
	// Canceled says that the run has accepted a Cancel, whatever has become of that.
	Canceled bool `json:",omitempty"`
}

// Define makes a class whose objects are runs of fn. They have these methods:
//
//	Start(A)              stores the argument, and lets the run begin; a second Start does nothing
//	TryStart(A) bool      is Start, and reports whether this call has started the run
//	Status() Status       says how far the run has come
//	Result() Outcome      waits a few seconds for the end; Await waits longer
//	Signal(Event)         stores an event for Flow.Wait; the first of a name that fits wins
//	TrySignal(Event) bool is Signal, and reports whether the event counts
//	Cancel()              lets the next step that is not finished fail with ErrCanceled
//
// Cancel lets a Call end first, and a running attempt unless that is [Interruptible]. It has no
// effect once the undoing has begun, even if that is stuck. A Signal or a Cancel that comes before
// Start is kept. [actor.Internal] and Authorize take TryStart for Start, TrySignal for Signal, and
// Result for Status. The other methods are internal.
//
// version is positive. It is also the class's [actor.StateVersion]: older code leaves a run alone
// once newer code has started it, or has stored a step of it.
func Define[A any](name string, version int, fn func(*Flow, A) error,
	opts ...actor.ClassOption) actor.Class {
	newObject := func(ctx context.Context, s *actor.State) (*object[A], error) {
		o := &object[A]{run: run{s: s, host: hostOf(s), version: version}, fn: fn}
		_, err := s.Storage().Get(ctx, journal.RunKey, &o.head)
		return o, err
	}
	if fn == nil {
		newObject = nil // Class.Err reports that
	}
	return actor.Define(name, newObject, append(slices.Clip(opts), actor.Interleaved(),
		actor.StateVersion(version, nil), actor.Internal(wakeMethod, replyMethod, runs.RepairMethod),
		setTraits, setReplay(name, version, fn))...)
}

func setTraits(o *hosting.ClassOptions) {
	if o.Traits == nil {
		o.Traits = new(traits.Traits)
	}
	o.Traits.IsFlow, o.Traits.OwnVersion = true, true
	o.Traits.Twins = map[string]string{"TryStart": "Start", "TrySignal": "Signal",
		"Result": "Status"}
	o.Traits.NotForGateways = []string{wakeMethod, replyMethod, runs.RepairMethod}
	o.Traits.Index = driver.NewIndex()
}

// Stored schedules and messages name these methods.
const (
	wakeMethod  = driver.WakeMethod
	replyMethod = "Replied"
)

// object has the methods of a run. It is interleaved, so they answer while a step runs.
//
// What a method wrote before an error stays. So each wakes the run before it stores the reason: a
// pass too many does no harm, and one too few would leave the run waiting forever.
type object[A any] struct {
	run
	fn func(*Flow, A) error
}

func (o *object[A]) Start(ctx context.Context, arg A) error {
	head := o.head
	if head.State != "" {
		return nil
	}
	if err := o.wakeAt(ctx, now()); err != nil {
		return err
	}
	head.State, head.Version, head.Started = journal.Running, o.version, now()
	head.Nonce = deriveNonce(ctx)
	head.Trace, head.Deferrals = driver.FormatTrace(ctx)
	if err := o.save(ctx, head, nil, map[string]any{journal.ArgumentKey: arg}); err != nil {
		return err
	}
	o.steps = journal.Steps{}
	o.host.Run().CountStart()
	if err := o.host.Run().RaiseVersion(ctx); err != nil {
		return err
	}
	return o.s.Storage().SetExpiry(ctx, time.Time{}) // see notify
}

func (o *object[A]) TryStart(ctx context.Context, arg A) (bool, error) {
	first := o.head.State == ""
	return first, o.Start(ctx, arg)
}

func (o *object[A]) Status(ctx context.Context) (Status, error) {
	head := o.head
	status := Status{head.State, head.Step, head.Error, head.Version, head.Canceled || head.Cancel}
	if !head.Active() || head.State == journal.Stuck || head.Step == "" {
		return status, nil
	}
	s := o.steps[head.Step]
	if s == nil { // the steps are not loaded, and one is enough
		s = new(journal.Step)
		if _, err := o.s.Storage().Get(ctx, journal.StepKey+head.Step, s); err != nil {
			return Status{}, err
		}
	}
	if s.Tag != "" && !s.Finished() {
		if text := o.host.Run().MessageError(s.Tag); text != "" {
			status.Error = text
			if head.Error != "" {
				status.Error += "; the run had failed with: " + head.Error
			}
		}
	}
	return status, nil
}

func (o *object[A]) Signal(ctx context.Context, e Event) error {
	_, err := o.signal(ctx, e, nil)
	return err
}

func (o *object[A]) TrySignal(ctx context.Context, e Event) (bool, error) {
	return o.signal(ctx, e, o.findType(ctx, e.Name, o.callFlow))
}

func (o *object[A]) Cancel(ctx context.Context) error {
	// A Cancel that comes too late is no error. It may be a step of another run's compensation,
	// which would get stuck too.
	if _, err := o.cancel(ctx, o.callFlow); !errors.Is(err, ErrCompensating) {
		return err
	}
	return nil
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
	var err error
	// A method's own error is Remote, whatever its name.
	if e := reply.Err; e != nil && e.App == "reply-too-large" && !e.Remote {
		s.Lose(now(), e.Message)
	} else {
		err = o.finish(ctx, &s, reply.Value, e)
	}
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
	driver.JoinTrace(ctx, o.host, &o.head)
	o.passing = true
	defer func() { o.passing = false }()
	err := o.newPass(ctx).execute(o.callFlow)
	if err != nil {
		// The host drops the writes of a pass that it has refused something. They may hold the
		// result of a step, which would then run again. If Sync fails too, nothing can be stored.
		_ = o.s.Storage().Sync(ctx)
	}
	return err
}

func (o *object[A]) callFlow(f *Flow) error {
	var arg A
	if !f.readArgument(&arg) {
		return ErrSuspended
	}
	return o.fn(f, arg)
}
