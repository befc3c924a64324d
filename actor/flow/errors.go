package flow

import "github.com/ringfence/ringfence/actor"

// Errors of steps, for errors.Is. Each matches every [actor.Fail] of its name, also one that a
// step's function or a called method has returned.
var (
	// ErrCanceled is the result of the step that a Cancel meets. Return it, or the run goes on.
	ErrCanceled = actor.Fail("canceled", "the run was canceled")
	// ErrTimeout is the result of a [Flow.Wait] without an event.
	ErrTimeout = actor.Fail("timeout", "timed out waiting for the event")
	// ErrGaveUp is the result of a step that has used up its [Tries]. It may have had effect.
	ErrGaveUp = actor.Fail("gave-up", "the step has no result after its last attempt")
	// ErrResultTooLarge says that a [Step] has had its effect, but its value has no room.
	ErrResultTooLarge = actor.Fail("result-too-large", "the step's result is too large")
	// ErrBadResult says that a [Step] has had its effect, but its value cannot be encoded.
	ErrBadResult = actor.Fail("bad-result", "the step's result cannot be encoded")
	// ErrDropped is the result of a [Flow.Call] whose message an operator has dropped. Its method
	// may have run.
	ErrDropped = actor.Fail("dropped", "an operator has dropped the message")
)

// Errors of a run's methods Signal and TrySignal, for errors.Is.
var (
	ErrBadEvent      = actor.Fail("bad-event", "the event has a bad name, or is too large")
	ErrTooManyEvents = actor.Fail("too-many-events", "the run has too many events")
)

// ErrCompensating is the error of an operator's cancel for a run that is stuck in its compensation.
var ErrCompensating = actor.Fail("compensating", "cannot cancel the run: its compensation has "+
	"begun, and is stuck; fix the cause and use runs retry, or finish the step with runs resolve")

// ErrFailed is the error of [Await] for a run that has failed. Its text has the run's error.
var ErrFailed = actor.Fail("run-failed", "the run has failed")
