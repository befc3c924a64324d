package classes

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

// The names of the classes.
const (
	Counter = "BenchCounter"
	Twin    = "BenchTwin"
	Witness = "BenchWitness"
	Alarm   = "BenchAlarm"
	Quiet   = "BenchQuiet"
	Room    = "BenchRoom"
	Mail    = "BenchMail"
	Sleeper = "BenchSleeper"
	Flow    = "BenchFlow"
	Busy    = "BenchBusy"
	Waiter  = "BenchWaiter"
	Ticker  = "BenchTicker"
)

// All returns the classes.
func All() []actor.Class {
	return []actor.Class{
		actor.Define(Counter, func(_ context.Context, s *actor.State) (*counter, error) {
			return &counter{s.Storage()}, nil
		}),
		actor.Define(Twin, func(_ context.Context, s *actor.State) (*twin, error) {
			return &twin{s.Storage()}, nil
		}),
		actor.Define(Witness, newWitness),
		actor.Define(Alarm, func(_ context.Context, s *actor.State) (*alarm, error) {
			return &alarm{s.Storage()}, nil
		}),
		actor.Define(
			Quiet,
			func(context.Context, *actor.State) (*quiet, error) { return &quiet{}, nil },
			actor.IdleTimeout(time.Hour),
		),
		actor.Define(Room, func(_ context.Context, s *actor.State) (*room, error) {
			return &room{s}, nil
		}),
		actor.Define(Mail, func(_ context.Context, s *actor.State) (*mail, error) {
			return &mail{s, counter{s.Storage()}}, nil
		}),
		actor.Define(Sleeper, func(_ context.Context, s *actor.State) (*sleeper, error) {
			return &sleeper{s}, nil
		}, actor.IdleTimeout(time.Second)),
		flow.Define(Flow, 1, fiveSteps),
		actor.Define(Busy, func(_ context.Context, s *actor.State) (*busy, error) {
			return &busy{s, counter{s.Storage()}}, nil
		}),
		actor.Define(Waiter, func(_ context.Context, s *actor.State) (*waiter, error) {
			return &waiter{state: s}, nil
		}, actor.Interleaved()),
		actor.Define(Ticker, func(_ context.Context, s *actor.State) (*ticker, error) {
			return &ticker{s, counter{s.Storage()}}, nil
		}),
	}
}

// counter is a durable number, as the stock class Counter is.
type counter struct{ s *actor.Storage }

func (c *counter) Increment(ctx context.Context, by int64) (int64, error) {
	n, err := c.Get(ctx)
	if err != nil {
		return 0, err
	}
	return n + by, c.s.Put(ctx, "n", n+by)
}

func (c *counter) Get(ctx context.Context) (int64, error) {
	n, _, err := actor.Get[int64](ctx, c.s, "n")
	return n, err
}

func (*counter) Echo(_ context.Context, data []byte) ([]byte, error) { return data, nil }

// twin is a digital twin. A write replaces its state of a few hundred bytes, and a read returns it.
type twin struct{ s *actor.Storage }

// TwinState is stored under one key.
type TwinState struct {
	Version int64 // number of writes
	Data    []byte
}

// Write replaces the data and returns the number of writes.
func (t *twin) Write(ctx context.Context, data []byte) (int64, error) {
	old, _, err := actor.Get[TwinState](ctx, t.s, "state")
	if err != nil {
		return 0, err
	}
	return old.Version + 1, t.s.Put(ctx, "state", TwinState{old.Version + 1, data})
}

func (t *twin) Read(ctx context.Context) (TwinState, error) {
	s, _, err := actor.Get[TwinState](ctx, t.s, "state")
	return s, err
}

// witness reveals when two activations of an object run at the same time. It counts in memory,
// stores the count, and returns it with the number of the activation. Two activations at once would
// return the same number twice, or numbers that interleave.
type witness struct {
	s          *actor.Storage
	activation int64 // one more than that of the last activation that wrote
	n          int64
}

// Sighting is a reply of a witness.
type Sighting struct {
	Activation int64 // 1 for the object's first activation that wrote
	N          int64 // number of the object's writes
}

func newWitness(ctx context.Context, s *actor.State) (*witness, error) {
	w := &witness{s: s.Storage()}
	last, _, err := actor.Get[Sighting](ctx, w.s, "last")
	w.activation, w.n = last.Activation+1, last.N
	return w, err
}

// Enter counts one event.
func (w *witness) Enter(ctx context.Context) (Sighting, error) {
	now := Sighting{w.activation, w.n + 1}
	if err := w.s.Put(ctx, "last", now); err != nil {
		return Sighting{}, err
	}
	w.n = now.N
	return now, nil
}

// Peek returns the count in memory. It does not touch storage.
func (w *witness) Peek(context.Context) (Sighting, error) {
	return Sighting{w.activation, w.n}, nil
}

// alarm records when its alarm runs.
type alarm struct{ s *actor.Storage }

// AlarmLog is the record of an alarm.
type AlarmLog struct {
	Runs      int64
	Scheduled int64 // due time in microseconds since 1970, as the first run got it
	Ran       int64 // start of the first run, by the node's clock
}

// Set sets the alarm to a time in milliseconds since 1970.
func (a *alarm) Set(ctx context.Context, at int64) error {
	return a.s.SetAlarm(ctx, time.UnixMilli(at))
}

func (a *alarm) Log(ctx context.Context) (AlarmLog, error) {
	l, _, err := actor.Get[AlarmLog](ctx, a.s, "log")
	return l, err
}

func (a *alarm) Alarm(ctx context.Context, info actor.AlarmInfo) error {
	now := time.Now()
	l, err := a.Log(ctx)
	if err != nil {
		return err
	}
	if l.Runs == 0 {
		l.Scheduled, l.Ran = info.Scheduled.UnixMicro(), now.UnixMicro()
	}
	l.Runs++
	return a.s.Put(ctx, "log", l)
}

// quiet does nothing, so its memory use is the system's overhead per object.
type quiet struct{ _ int64 }

func (*quiet) Touch(context.Context) error { return nil }
