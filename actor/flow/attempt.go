package flow

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// Option configures [Step] and [Flow.Do].
type Option func(*options)

type options struct {
	tries         int
	timeout       time.Duration
	interruptible bool
}

// Tries limits the failed attempts of a step. After the last one the step fails with [ErrGaveUp].
// It may have had effect all the same. Without the option, or if n is not positive, there is no
// limit.
//
// An attempt that a crash or the stop of a node cuts off does not count, unless n is 1: such a step
// runs at most once.
func Tries(n int) Option { return func(o *options) { o.tries = n } }

// Timeout limits each attempt of a step. Without the option, or if d is not positive, the limit is
// 1 minute. Then the function's context ends. A function that has not returned a second later is
// left behind: its attempt has failed, and the run goes on while it may still have effects.
func Timeout(d time.Duration) Option { return func(o *options) { o.timeout = d } }

// Interruptible lets a Cancel of the run end the context of the step's attempt, as [Timeout] does.
// The step then fails with [ErrCanceled], unless its function still returns a result. It may have
// had effect all the same. Steps of the undoing are never interrupted.
func Interruptible() Option { return func(o *options) { o.interruptible = true } }

const (
	defaultTimeout = time.Minute
	grace          = time.Second // for a function to return after its context has ended
)

// Step runs fn until it has a result, and stores that. fn runs at least once, in
// [actor.State.Await]. Each attempt is counted durably before it begins, and the result is durable
// before the next step begins.
//
// An error from [actor.Fail] is a result. Any other error, or a panic, is retried after 1, 2, 4 …
// seconds and at most 5 minutes. A value of more than 2 MiB becomes [ErrResultTooLarge], and one
// that [actor.Marshal] refuses becomes [ErrBadResult].
func Step[R any](f *Flow, name string, fn func(context.Context) (R, error),
	opts ...Option) (R, error) {
	var result, zero R
	err := f.work(name, &result, opts, func(ctx context.Context) (actor.Raw, error) {
		v, err := fn(ctx)
		if err = plain(err); err != nil {
			return nil, err
		}
		value, err := actor.Marshal(v)
		// The step has had its effect. Another attempt would repeat that, and end the same way.
		if err != nil {
			err = actor.Fail("bad-result", "cannot store the result of step %q: %v", name, err)
		}
		return value, err
	})
	if err != nil {
		return zero, err
	}
	return result, nil
}

// Do is [Step] without a result.
func (f *Flow) Do(name string, fn func(context.Context) error, opts ...Option) error {
	return f.work(name, nil, opts, func(ctx context.Context) (actor.Raw, error) {
		return nil, plain(fn(ctx))
	})
}

// task is a step's function. Its value is encoded.
type task func(context.Context) (actor.Raw, error)

func (f *Flow) work(name string, into any, opts []Option, fn task) error {
	return f.step(name, journal.Work, into, func(s *journal.Step) {
		var o options
		for _, opt := range opts {
			if opt != nil {
				opt(&o)
			}
		}
		if o.timeout <= 0 {
			o.timeout = defaultTimeout
		}
		if s.GiveUp(now(), o.tries) {
			f.save(s)
			return
		}
		s.PullIn(now())
		until := s.Due
		if until <= now() {
			pause, yes := f.r.host.GiveWay(f.ctx, f.attempts == 0)
			if !yes {
				f.attempt(s, o, fn)
				return
			}
			until = after(pause)
		}
		if f.save(s) {
			f.suspend(s, until)
		}
	})
}

// attempt runs fn once. Await commits the count of this attempt together with the result of the
// step before, so a step costs one commit.
func (f *Flow) attempt(s *journal.Step, o options, fn task) {
	place := f.takePlace(s)
	if place == nil {
		return
	}
	began := false
	defer func() {
		if !began {
			place.Release()
		}
	}()
	f.attempts++
	s.Begin()
	if !f.save(s) {
		return
	}
	f.r.host.Extend(f.ctx, o.timeout)
	name := s.Name
	var out outcome
	var interrupted chan struct{}
	if o.interruptible && !s.Undo {
		interrupted = make(chan struct{})
		f.r.interrupt = sync.OnceFunc(func() { close(interrupted) })
		defer func() { f.r.interrupt = nil }()
	}
	if !f.ok(f.r.s.Await(f.ctx, func(ctx context.Context) error {
		began = true
		ctx, span := driver.BeginSpan(ctx, f.ID().Class, name)
		out = try(f.withCause(ctx, name), o.timeout, interrupted,
			func(ctx context.Context) (actor.Raw, error) {
				defer place.Release() // even a function that is left behind loads the other system
				return fn(ctx)
			})
		span.Finish(out.describeFailure())
		return nil
	})) {
		return
	}
	if f.nested.Swap(false) {
		out.err = errNested
	}
	if out.err == nil || retry.IsResult(out.err) {
		failure, _ := errors.AsType[*actor.Error](out.err)
		if f.ok(f.r.finish(f.ctx, s, out.value, failure)) {
			f.save(s)
		}
	} else {
		f.retry(s, o.tries, out)
	}
	if f.stop == nil && len(s.Failures) > 0 {
		f.r.host.FlowFails(s.Name, retry.Failure{}, false)
	}
}

// retry deals with an attempt that has no result.
func (f *Flow) retry(s *journal.Step, tries int, out outcome) {
	s.Retry(now(), out.err.Error(), rand.Float64())
	f.r.host.Label(f.ctx, s.Name, out.err)
	log := f.r.s.Logger()
	if out.stack != nil {
		log = log.With("stack", string(out.stack))
	}
	log.Warn("an attempt failed", "step", s.Name, "tries", s.Tries, "error", s.Failing().Error)
	if !f.canceled(s) {
		s.GiveUp(now(), tries)
		f.save(s)
	}
	switch {
	case f.stop != nil:
	case !s.Finished():
		f.suspend(s, s.Due)
	case out.left: // the function still has this pass's variables
		f.suspend(s, now())
	}
}

// outcome is how an attempt has ended.
type outcome struct {
	value actor.Raw
	err   error
	stack []byte // of a panic
	left  bool   // the function has not returned
}

// try runs fn on a goroutine of its own. Otherwise a function that ignores its context would hold
// up its run, and each hand-over of the shard, forever.
func try(ctx context.Context, timeout time.Duration, interrupted <-chan struct{}, fn task) outcome {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan outcome, 1)
	go func() {
		out := outcome{err: errGoexit}
		defer func() {
			if p := recover(); p != nil {
				out = outcome{err: fmt.Errorf("the step panicked: %v", p), stack: debug.Stack()}
			}
			done <- out
		}()
		out.value, out.err = fn(ctx)
	}()
	select {
	case out := <-done:
		return out
	case <-ctx.Done():
	case <-interrupted:
		cancel()
	}
	last := time.NewTimer(grace)
	defer last.Stop()
	select {
	case out := <-done:
		return out
	case <-last.C:
		return outcome{left: true, err: fmt.Errorf("the step has not returned after a Cancel or "+
			"its timeout of %v, and may still run; let it end with its context, and raise "+
			"flow.Timeout if it needs longer", timeout)}
	}
}

var errGoexit = errors.New("the step ended its goroutine")

// describeFailure returns the tracing.Span.Failure of an attempt.
func (o outcome) describeFailure() string {
	switch {
	case o.stack != nil:
		return "panic"
	case o.left:
		return "deadline"
	case o.err != nil:
		return "application"
	}
	return ""
}
