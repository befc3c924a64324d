package classes

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	HoldTime      = 20 * time.Millisecond
	computeRounds = 2_500_000 // about 5 ms
	alarmWait     = 5 * time.Second
	TickInterval  = time.Second
	MessagesEach  = 100 // of one sender
)

// busy has a method for each way in which calls and messages can overload a cluster.
type busy struct {
	state *actor.State
	count counter
}

func (b *busy) Get(ctx context.Context) (int64, error) { return b.count.Get(ctx) }

// Hold occupies the object, but no CPU, and counts. After Release it only counts.
func (b *busy) Hold(ctx context.Context) error {
	released, _, err := actor.Get[bool](ctx, b.count.s, "released")
	if err != nil {
		return err
	}
	if !released {
		time.Sleep(HoldTime) // like most work, it does not stop at the deadline
	}
	_, err = b.count.Increment(ctx, 1)
	return err
}

// Release makes Hold quick, and returns the count.
func (b *busy) Release(ctx context.Context) (int64, error) {
	n, err := b.Get(ctx)
	return n, errors.Join(err, b.count.s.Put(ctx, "released", true))
}

// Compute does a fixed amount of work, and counts. A loop that watched the clock would become
// cheaper when CPU time is short.
func (b *busy) Compute(ctx context.Context) (uint64, error) {
	x := uint64(1)
	for range computeRounds {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
	}
	_, err := b.count.Increment(ctx, 1)
	return x, err
}

func (b *busy) Write(ctx context.Context, data []byte) error {
	return b.count.s.Put(ctx, "data", data)
}

// Flood sends MessagesEach messages to the method Hold of the object with the key to.
func (b *busy) Flood(ctx context.Context, to string) error {
	for range MessagesEach {
		if err := b.state.Send(ctx, actor.ID{Class: Busy, Key: to}, "Hold", nil); err != nil {
			return err
		}
	}
	return nil
}

// waiter has an alarm that waits as if for another system, and is then due again at once.
type waiter struct {
	state   *actor.State
	cutWait context.CancelFunc // nil before the first alarm
}

// Start sets the alarm. The object expires after life, in case the workload is interrupted.
func (w *waiter) Start(ctx context.Context, life time.Duration) error {
	s, now := w.state.Storage(), time.Now()
	return errors.Join(s.SetExpiry(ctx, now.Add(life)), s.SetAlarm(ctx, now))
}

func (w *waiter) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	w.cutWait = cancel
	err := w.state.Await(ctx, func(context.Context) error { return sleep.For(waiting, alarmWait) })
	switch {
	case err == nil:
		return w.state.Storage().SetAlarm(ctx, time.Now())
	case waiting.Err() != nil:
		return ctx.Err() // nil after Stop
	}
	return err
}

// Stop deletes the object, and reports whether an alarm has begun in this activation.
func (w *waiter) Stop(ctx context.Context) (bool, error) {
	if w.cutWait != nil {
		w.cutWait()
	}
	return w.cutWait != nil, w.state.Storage().SetExpiry(ctx, time.Now())
}

// ticker is a counter with a schedule that records its own lateness. It does not use actor.Every,
// which merges missed times, and so is never late by more than its interval.
type ticker struct {
	state *actor.State
	count counter
}

// TickerPlan is the argument of ticker.Start.
type TickerPlan struct{ First, Life time.Duration }

func (t *ticker) Increment(ctx context.Context, by int64) (int64, error) {
	return t.count.Increment(ctx, by)
}

func (t *ticker) Get(ctx context.Context) (int64, error) { return t.count.Get(ctx) }

// Start sets the schedule. The object expires, in case the workload is interrupted.
func (t *ticker) Start(ctx context.Context, p TickerPlan) error {
	return errors.Join(t.count.s.SetExpiry(ctx, time.Now().Add(p.Life)), t.schedule(ctx, p.First))
}

func (t *ticker) Stop(ctx context.Context) error { return t.state.Unschedule(ctx, "tick") }

func (t *ticker) schedule(ctx context.Context, in time.Duration) error {
	return t.state.Schedule(ctx, "tick", actor.At(time.Now().Add(in)), "Tick", nil)
}

func (t *ticker) Tick(ctx context.Context) error {
	late, _, err := actor.Get[time.Duration](ctx, t.count.s, "late")
	if err != nil {
		return err
	}
	return errors.Join(t.count.s.Put(ctx, "late", max(late, time.Since(actor.Due(ctx)))),
		t.schedule(ctx, TickInterval))
}

// TakeLateness returns the greatest lateness since its last call. A run that is overdue counts,
// or a schedule that starves would look punctual.
func (t *ticker) TakeLateness(ctx context.Context) (time.Duration, error) {
	late, _, err := actor.Get[time.Duration](ctx, t.count.s, "late")
	if err != nil {
		return 0, err
	}
	waiting, err := t.state.Schedules(ctx)
	for _, s := range waiting {
		late = max(late, time.Since(s.Next))
	}
	return late, errors.Join(err, t.count.s.Put(ctx, "late", time.Duration(0)))
}
