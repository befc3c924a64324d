package flow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// WithResult adapts a function with a result for [Define]. The result is stored when the run is
// done, and [Await] returns it. If it cannot be encoded or is too large, the run is stuck.
func WithResult[A, R any](fn func(*Flow, A) (R, error)) func(*Flow, A) error {
	if fn == nil {
		return nil // Class.Err reports that
	}
	return func(f *Flow, arg A) error {
		result, err := fn(f, arg)
		if plain(err) == nil && f.enter() {
			defer f.turn.release()
			f.encodeOutput(result)
		}
		return err
	}
}

// maxOutput keeps an Outcome within the limit of a message's reply, for a Flow.Call of Result.
const maxOutput = 128 << 10

// encodeOutput keeps the JSON too: only the result's type knows it, and a later release may have
// another type. It does not fail the run, which would undo work that has succeeded.
func (f *Flow) encodeOutput(result any) {
	value, err := actor.Marshal(result)
	if err == nil && len(value) > maxOutput {
		err = fmt.Errorf("it has %d bytes, and at most 128 KiB are allowed", len(value))
	}
	if err != nil {
		f.stick(fmt.Errorf("cannot store the run's result: %w; deploy code that returns another",
			err))
		return
	}
	f.output = &journal.Event{Value: value}
	if text, err := codec.MarshalJSON(result); err == nil && len(text) < actor.MaxStorageValue/2 {
		f.output.JSON = string(text)
	}
}

// storeOutput writes the result of a run that ends as head, or stops the pass.
func (f *Flow) storeOutput(head journal.Run) bool {
	if f.output == nil || head.State != journal.Done {
		return true
	}
	err := f.r.s.Storage().Put(f.ctx, journal.OutputKey, f.output)
	if errors.Is(err, actor.ErrStorageFull) {
		f.stick(errors.New("cannot store the run's result: it has no room; raise the StorageLimit"))
		return false
	}
	return f.ok(err)
}

// announceEnd counts the run, and lets the callers of Result go on. Their replies pass the output
// gate, so none learns of an end that is not durable.
func (r *run) announceEnd() {
	r.host.Run().CountEnd(r.head.State == journal.Failed, r.head.Canceled)
	if r.ended != nil {
		close(r.ended)
		r.ended = nil
	}
}

// Outcome is the result of a run's method Result.
type Outcome struct {
	Status Status
	// Value is the result of a run that is done: see [WithResult]. Otherwise it is nil.
	Value any
}

// encodedOutput is a stored result in both encodings.
type encodedOutput struct {
	actor.Raw
	text string
}

func (e encodedOutput) MarshalJSON() ([]byte, error) {
	if e.text == "" {
		return nil, errors.New("the run's result has no form in JSON; read it with flow.Await")
	}
	return []byte(e.text), nil
}

// A call that waits keeps its run in memory and has a place in its mailbox, so waits are short and
// few.
const (
	resultWait  = 5 * time.Second
	waitersMost = 64
	awaitPause  = 250 * time.Millisecond // between two calls
)

func (o *object[A]) Result(ctx context.Context) (out Outcome, err error) {
	if err := o.awaitEnd(ctx); err != nil {
		return out, err
	}
	if out.Status, err = o.Status(ctx); err != nil || o.head.State != journal.Done {
		return out, err
	}
	stored, found, err := actor.Get[journal.Event](ctx, o.s.Storage(), journal.OutputKey)
	if found {
		out.Value = encodedOutput{stored.Value, stored.JSON}
	}
	return out, err
}

func (r *run) awaitEnd(ctx context.Context) error {
	waiters := r.waiters.Load()
	if _, yes := r.host.GiveWay(ctx, false); yes || r.head.Over() || waiters >= waitersMost {
		return nil
	}
	// Waits end together. If they overlapped, the run would never be idle, and nobody could
	// delete it.
	if waiters == 0 {
		r.waitUntil = time.Now().Add(resultWait)
	}
	wait := time.Until(r.waitUntil)
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	if r.ended == nil {
		r.ended = make(chan struct{})
	}
	ended, moving := r.ended, r.host.Moving()
	r.waiters.Add(1)
	defer r.waiters.Add(-1)
	return r.s.Await(ctx, func(ctx context.Context) error {
		select {
		case <-ended:
		case <-moving:
		case <-time.After(wait):
		case <-ctx.Done():
		}
		return nil
	})
}

// Await waits until a run has ended, and returns its result: see [WithResult]. If the run has none,
// that is the zero R. If the run has failed, the error is [ErrFailed].
//
// Await also waits for a run that is stuck, has not started or has expired, and while the run's
// owner is away. So give ctx a deadline. Its end does not cancel the run.
func Await[R any](ctx context.Context, run actor.Ref) (R, error) {
	for {
		var result R
		out, err := actor.Call[struct {
			Status Status
			Value  actor.Raw
		}](ctx, run, "Result", nil)
		switch {
		case err != nil:
			if !isTransient(err) {
				return result, err
			}
		case out.Status.State == journal.Failed:
			return result, actor.Fail("run-failed", "%v has failed: %s", run.ID(), out.Status.Error)
		case out.Status.State == journal.Done:
			if err := actor.Unmarshal(out.Value, &result); err != nil {
				return *new(R), fmt.Errorf("cannot read the result of %v: %w", run.ID(), err)
			}
			return result, nil
		}
		select {
		case <-ctx.Done():
			return result, fmt.Errorf("cannot await the end of %v: %w", run.ID(),
				errors.Join(ctx.Err(), err))
		case <-time.After(awaitPause):
		}
	}
}

// isTransient reports whether another call of Result may succeed.
func isTransient(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return ok && (e.Retryable || e.Overloaded || e.Outcome == actor.MayHaveRun ||
		e.Code == actor.CodeDeadline || e.Code == actor.CodeUnreachable)
}
