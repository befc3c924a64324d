package actor

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// Code says what went wrong. Codes travel between programs, so a number keeps its meaning and new
// ones are added at the end.
//
// The table shows code, sentinel, usual outcome and flags: r Retryable, o Overloaded, m Remote, x
// Reset, - none. Flags in brackets are set only where they apply. An error that a method returns
// from its own storage operations or calls counts as the method's result: Ran, and Remote.
//
//	 1 CodeMoved         ErrMoved          any        r x (m)
//	     The owner's lease is over: another node has the object, or will have it. If the call did
//	     not run, call again; otherwise read what became of it, or use Idempotent.
//	 2 CodeNotOwner      ErrNotOwner       DidNotRun  r
//	     The node that was asked does not own the object. The client has tried others until the
//	     deadline. Call again.
//	 3 CodeOverloaded    ErrOverloaded     DidNotRun  o (m x r)
//	     A queue is full. Call less often, and not again at once. With x, a batch or a critical
//	     section took longer than 30 s.
//	 4 CodeCallCycle     ErrCallCycle      DidNotRun  - (m)
//	     The call came back to an object that waits for it, or two objects called each other at
//	     the same time; the text names them. Change the calls, or make the class Reentrant or
//	     Interleaved.
//	 5 CodeBatchTooLarge ErrBatchTooLarge  Ran        m
//	     The operation would make the event's batch too large. It wrote nothing; earlier writes
//	     stay, unless a method that is Atomic or retried returns the error. Write less at a
//	     time, with Sync between.
//	 6 CodeNotInEvent    ErrNotInEvent     Ran        m
//	     Storage was used outside a running event of its activation. Pass on the method's
//	     context.
//	 7 CodeUnknownClass  ErrUnknownClass   DidNotRun  -
//	     No node has such a class. Correct the name, or start nodes that have the class.
//	 8 CodeUnknownMethod ErrUnknownMethod  DidNotRun  -
//	     The class has no such callable method; the text lists those it has.
//	 9 CodeBadArgument   ErrBadArgument    DidNotRun  - (m)
//	     The argument, the ID or an operation's parameter is not acceptable. If it ran, the reply
//	     does not fit the variable.
//	10 CodeDeadline      ErrDeadline       any        (r m)
//	     The deadline has passed. As for ErrMoved, with more time.
//	11 CodeStopping      ErrStopping       DidNotRun  (r)
//	     The node or the client is stopping. With r call again; otherwise the client was closed.
//	12 CodePanic         ErrPanic          Ran        m x
//	     The class's code panicked. The event's uncommitted writes are dropped and the activation
//	     is reset. The node's log has the stack.
//	13 CodeAborted       ErrAborted        Ran        m x
//	     The class's code called State.Abort, and the activation is reset. If it may have run,
//	     another event did.
//	14 CodeConstructor   ErrConstructor    DidNotRun  m x
//	     The class's constructor failed, so the method did not run. The next call runs the
//	     constructor again.
//	15 CodeApp           –                 Ran        m
//	     The method returned an error. App is the name that Fail gave it.
//	16 CodeInternal      ErrInternal       any        (r m x)
//	     The owner's storage has failed, and with x the event's uncommitted writes are dropped. Or
//	     something has happened that should not: see the node's log.
//	17 CodeCanceled      ErrCanceled       any        (r m)
//	     The caller's context was cancelled.
//	18 CodeUnreachable   ErrUnreachable    any        (r)
//	     No node could be asked, or the connection was lost before the answer. As for ErrMoved.
//	19 CodeStorageFull   ErrStorageFull    Ran        m (x)
//	     The object would hold more than its class's StorageLimit. The operation wrote nothing;
//	     reads and deletions work. With x, the cluster's disks are nearly full instead, and the
//	     event's open batch was dropped.
//	20 CodeInterrupted   ErrInterrupted    MayHaveRun -
//	     A call with the same idempotency key was cut off after part of its effects, and is not
//	     run again. Look at the object, and go on with a new key.
//	21 CodeNotStored     ErrNotStored      Ran        -
//	     A call with the same idempotency key ran; its reply was too large to be stored. Read
//	     what you need by another call.
//	22 CodeQuarantined   ErrQuarantined    DidNotRun  -
//	     The object may have crashed the nodes that ran it, so none of its events runs for a
//	     while, longer each time. Correct the class, or call again later.
//	23 CodeUnauthenticated ErrUnauthenticated DidNotRun -
//	     The web port does not know the caller. Log in.
//	24 CodeForbidden     ErrForbidden      DidNotRun  -
//	     The caller, or the web page that it calls from, may not do that.
//	25 CodeNewerState    ErrNewerState     DidNotRun  -
//	     Newer code has stored the object's state, see StateVersion, and no node with that code can
//	     take the call. Update the nodes.
type Code uint16

const (
	CodeMoved         Code = 1
	CodeNotOwner      Code = 2
	CodeOverloaded    Code = 3
	CodeCallCycle     Code = 4
	CodeBatchTooLarge Code = 5
	CodeNotInEvent    Code = 6
	CodeUnknownClass  Code = 7
	CodeUnknownMethod Code = 8
	CodeBadArgument   Code = 9
	CodeDeadline      Code = 10
	CodeStopping      Code = 11
	CodePanic         Code = 12
	CodeAborted       Code = 13
	CodeConstructor   Code = 14
	CodeApp           Code = 15
	CodeInternal      Code = 16
	CodeCanceled      Code = 17
	CodeUnreachable   Code = 18
	CodeStorageFull   Code = 19
	CodeInterrupted   Code = 20
	CodeNotStored     Code = 21
	CodeQuarantined   Code = 22

	CodeUnauthenticated Code = 23
	CodeForbidden       Code = 24
	CodeNewerState      Code = 25
)

// codes has the name of each code, and the text of an error that has no message of its own.
var codes = [...]struct{ name, text string }{
	CodeMoved:         {"moved", private.MovedText},
	CodeNotOwner:      {"not owner", "this node does not own the object"},
	CodeOverloaded:    {"overloaded", "a queue is full: call less often, or again later"},
	CodeCallCycle:     {"call cycle", "the call came back to an object that waits for it"},
	CodeBatchTooLarge: {"batch too large", "too many writes in one batch: nothing was written"},
	CodeNotInEvent: {"not in event",
		"storage used outside a running event of its activation: pass on the context that the " +
			"method was given"},
	CodeUnknownClass:  {"unknown class", "no class of this name is registered"},
	CodeUnknownMethod: {"unknown method", "the class has no callable method of this name"},
	CodeBadArgument:   {"bad argument", "the argument is invalid"},
	CodeDeadline:      {"deadline", "the deadline has passed"},
	CodeStopping:      {"stopping", "the node is stopping"},
	CodePanic:         {"panic", "the object's code panicked"},
	CodeAborted:       {"aborted", "the object reset itself"},
	CodeConstructor:   {"constructor", "the object's constructor failed"},
	CodeApp:           {"application", "the method returned an error"},
	CodeInternal:      {"internal", "internal error"},
	CodeCanceled:      {"cancelled", "the call was cancelled"},
	CodeUnreachable:   {"unreachable", "no node answered"},
	CodeStorageFull:   {"storage full", "the object's storage is full"},
	CodeInterrupted: {"interrupted",
		"an earlier call with this idempotency key was interrupted after part of its effects, " +
			"and does not run again"},
	CodeNotStored: {"reply not stored",
		"an earlier call with this idempotency key ran, but its reply was too large to be stored"},
	CodeQuarantined: {"quarantined",
		"the object may have crashed the nodes that ran it: call again later, or correct its " +
			"class"},

	CodeUnauthenticated: {"unauthenticated", "log in first"},
	CodeForbidden:       {"forbidden", "this caller may not do that"},
	CodeNewerState: {"newer state",
		"newer code has stored the object's state, and this node's build must not touch it: " +
			"update the node"},
}

// String returns the code's name, or its number if this version does not know it.
func (c Code) String() string {
	if int(c) < len(codes) && codes[c].name != "" {
		return codes[c].name
	}
	return fmt.Sprintf("code %d", uint16(c))
}

// Outcome says whether a call may be sent again. The zero value is unknown, and means the same as
// MayHaveRun.
type Outcome uint8

const (
	DidNotRun  Outcome = 1 // the call had no effect
	MayHaveRun Outcome = 2 // unknown; its effects may also come later
	Ran        Outcome = 3 // the call ran; the error is its result
)

func (o Outcome) String() string {
	switch o {
	case DidNotRun:
		return "did not run"
	case Ran:
		return "ran"
	}
	return "may have run"
}

// Error is the type of every error that crosses the API. errors.Is compares codes, and for
// application errors also App. So use it with the sentinels.
type Error struct {
	Code    Code
	Outcome Outcome
	// Retryable: the cause is transient, and a later call may succeed. Outcome, not Retryable, says
	// whether the call is safe to send again.
	Retryable bool
	// Overloaded: the cause is load, and calling again at once makes it worse. Remote: the error
	// arose in the object's code. Reset: the activation was reset. Its memory is gone, its storage
	// is not.
	Overloaded, Remote, Reset bool
	// Relayed: a call to another object failed, and the method returned that error. Conflict: the
	// idempotency key belongs to an earlier call of another method, or with another argument.
	Relayed, Conflict bool
	// App is the application's own name for the error, see [Fail]. Message is the text; if it is
	// empty, the text is that of the code.
	App, Message string
	Object       ID     // the object concerned; zero if none
	Epoch, Token uint64 // of the owner's lease; zero if there was none
	// RetryAfter says how long to wait before calling again after a refusal for load. It is 0 if
	// the node gave no advice.
	RetryAfter time.Duration

	cause error
}

// The sentinels are for errors.Is only.
var (
	ErrMoved         error = &Error{Code: CodeMoved}
	ErrNotOwner      error = &Error{Code: CodeNotOwner}
	ErrOverloaded    error = &Error{Code: CodeOverloaded}
	ErrCallCycle     error = &Error{Code: CodeCallCycle}
	ErrBatchTooLarge error = &Error{Code: CodeBatchTooLarge}
	ErrNotInEvent    error = &Error{Code: CodeNotInEvent}
	ErrUnknownClass  error = &Error{Code: CodeUnknownClass}
	ErrUnknownMethod error = &Error{Code: CodeUnknownMethod}
	ErrBadArgument   error = &Error{Code: CodeBadArgument}
	ErrDeadline      error = &Error{Code: CodeDeadline}
	ErrStopping      error = &Error{Code: CodeStopping}
	ErrPanic         error = &Error{Code: CodePanic}
	ErrAborted       error = &Error{Code: CodeAborted}
	ErrConstructor   error = &Error{Code: CodeConstructor}
	ErrInternal      error = &Error{Code: CodeInternal}
	ErrCanceled      error = &Error{Code: CodeCanceled}
	ErrUnreachable   error = &Error{Code: CodeUnreachable}
	ErrStorageFull   error = &Error{Code: CodeStorageFull}
	ErrInterrupted   error = &Error{Code: CodeInterrupted}
	ErrNotStored     error = &Error{Code: CodeNotStored}
	ErrQuarantined   error = &Error{Code: CodeQuarantined}

	ErrUnauthenticated error = &Error{Code: CodeUnauthenticated}
	ErrForbidden       error = &Error{Code: CodeForbidden}
	ErrNewerState      error = &Error{Code: CodeNewerState}
)

// failure returns err, or nil if err is a nil *Error. If a method returns such a nil pointer as its
// error, the interface is not nil.
func failure(err error) error {
	if e, ok := err.(*Error); ok && e == nil {
		return nil
	}
	return err
}

// Error returns the message, after the application's name for the error if there is one. The object
// and its lease follow in brackets.
func (e *Error) Error() string {
	s := e.text()
	if e.App != "" {
		s = e.App + ": " + s
	}
	switch {
	case e.Object.IsZero():
		return s
	case e.Token == 0:
		return fmt.Sprintf("%s [%v]", s, e.Object)
	}
	return fmt.Sprintf("%s [%v, epoch %d, token %d]", s, e.Object, e.Epoch, e.Token)
}

func (e *Error) text() string {
	switch {
	case e.Message != "":
		return e.Message
	case int(e.Code) < len(codes) && codes[e.Code].text != "":
		return codes[e.Code].text
	}
	return e.Code.String()
}

// Is reports whether target is an *Error with the same code. For application errors App must be
// equal too, unless target has none. ErrDeadline and ErrCanceled also match the context's errors.
func (e *Error) Is(target error) bool {
	switch target {
	case context.DeadlineExceeded:
		return e.Code == CodeDeadline
	case context.Canceled:
		return e.Code == CodeCanceled
	}
	t, ok := target.(*Error)
	return ok && t.Code == e.Code && (t.App == "" || t.App == e.App)
}

// Unwrap returns the error that WithCause was given. An error that came from another process has
// none.
func (e *Error) Unwrap() error { return e.cause }

// WithCause sets what Unwrap returns. It returns e.
func (e *Error) WithCause(cause error) *Error {
	e.cause = cause
	return e
}

// Fail returns an application error. Callers get app in Error.App, and errors.Is compares it. So
//
//	errors.Is(err, actor.Fail("sold-out", ""))
//
// is true at the caller if the method returned actor.Fail("sold-out", "only %d left", n).
func Fail(app, format string, args ...any) error {
	return &Error{Code: CodeApp, Outcome: Ran, App: app, Message: fmt.Sprintf(format, args...)}
}
