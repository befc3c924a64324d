package js

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// thrown is an exception with which a handler has ended.
type thrown struct {
	tree          any // see runtime/values.js
	name, message string
	stack         string // not mapped; the exception's causes follow it
	origin        string // an errorOrigin in JSON; empty for an exception of the application
}

// errorOrigin is what an exception keeps of the error from which it was made. Without it, a lost
// connection would come back as the application's error "Error", and end a message for good.
// Nodes exchange it: add fields, and change none.
type errorOrigin struct {
	Code        actor.Code `json:"code"`
	Retryable   bool       `json:"retryable,omitempty"`
	Overloaded  bool       `json:"overloaded,omitempty"`
	Reset       bool       `json:"reset,omitempty"`
	Class       string     `json:"class,omitempty"`
	Key         string     `json:"key,omitempty"`
	RetryMillis int64      `json:"retry_ms,omitempty"`
}

// encodeOrigin returns the origin of an exception for e, or "" if e is a result.
func encodeOrigin(e *actor.Error) string {
	if e.Code == actor.CodeApp && e.App != "" {
		return ""
	}
	b, _ := json.Marshal(errorOrigin{e.Code, e.Retryable, e.Overloaded, e.Reset, e.Object.Class,
		e.Object.Key, e.RetryAfter.Milliseconds()}) // these types cannot fail
	return string(b)
}

// thrown returns the exception that five arguments from i on describe. Only its tree keeps secrets.
func (v *version) thrown(a engine.Args, i int) *thrown {
	return &thrown{tree: a.Any(i), name: v.redactor.replaceLong(a.Text(i + 1)),
		message: v.redactor.Replace(a.Text(i + 2)), stack: v.redactor.Replace(a.Text(i + 3)),
		origin: a.Text(i + 4)}
}

func (t *thrown) Error() string { return cmp.Or(t.name, "Error") + ": " + t.message }

// failure returns t as callers in Go get it. An error of the system keeps its code, unless the
// application has renamed it. Any other exception is an application error of its name.
func (t *thrown) failure() *actor.Error {
	var o errorOrigin
	if t.name == "Error" && json.Unmarshal([]byte(t.origin), &o) == nil && o.Code != 0 {
		return &actor.Error{Code: o.Code, Outcome: actor.Ran, Message: t.message,
			Retryable: o.Retryable, Overloaded: o.Overloaded, Reset: o.Reset,
			RetryAfter: time.Duration(o.RetryMillis) * time.Millisecond,
			Object:     actor.ID{Class: o.Class, Key: o.Key}}
	}
	return &actor.Error{Code: actor.CodeApp, Outcome: actor.Ran, App: cmp.Or(t.name, "Error"),
		Message: t.message}
}

// isTransient reports whether t is an error of the system that a later attempt may not meet.
func (t *thrown) isTransient() bool {
	e := t.failure()
	return e.Code != actor.CodeApp && (mayPass(e) || e.Overloaded) ||
		e.Code == actor.CodeStorageFull && e.Reset
}

// logThrown logs t with its stack. Use level info if a caller gets it: see tail.WithThrown.
func (in *instance) logThrown(ctx context.Context, level slog.Level, t *thrown) {
	text := in.iso.version.stacks.after("Uncaught "+t.Error(), t.stack)
	if level == slog.LevelInfo {
		ctx = tail.WithThrown(ctx)
	}
	if in.object != nil && in.iso.version.loaded != nil {
		in.logLoaded(ctx, level, text)
	} else {
		in.log().Log(ctx, level, text)
	}
}

// resetBy logs an exception that resets the object, and returns the error for its callers.
func (in *instance) resetBy(ctx context.Context, t *thrown) error {
	in.logThrown(ctx, slog.LevelError, t)
	in.end(t.failure())
	return t.failure()
}

// errUpdated ends an instance whose object runs another version now. It has the text of the
// original.
var errUpdated = (&actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun, Retryable: true,
	Reset: true, Message: "Durable Object reset because its code was updated."}).
	WithCause(seam.Replaced{})

// brokenText returns what the callers of an object hear when its isolate has ended.
func brokenText(why error) string {
	switch {
	case errors.Is(why, engine.ErrMemory):
		return "Durable Object's isolate exceeded its memory limit and was reset."
	case errors.Is(why, errLargeEventTime):
		return "Durable Object exceeded its CPU time limit and was reset. If a large event needs " +
			"more time, raise limits.cpu_ms and deploy."
	case errors.Is(why, engine.ErrTime):
		return "Durable Object exceeded its CPU time limit and was reset."
	case errors.Is(why, engine.ErrLost):
		return "Durable Object's process was killed, and the object was reset."
	case errors.Is(why, errClosed):
		return why.Error()
	}
	return "Durable Object's isolate has failed and was reset; see the node's log."
}

// failureOf returns the arguments of failure in runtime/host.js, which makes the exception for err.
func failureOf(err error) []any {
	if t, ok := errors.AsType[*engine.Thrown](err); ok {
		return []any{t.Name, t.Message}
	}
	e, ok := errors.AsType[*actor.Error](err)
	switch {
	case ok:
	case errors.Is(err, context.DeadlineExceeded):
		e = &actor.Error{Code: actor.CodeDeadline, Message: err.Error()}
	case errors.Is(err, context.Canceled):
		e = &actor.Error{Code: actor.CodeCanceled, Message: err.Error()}
	default:
		return []any{"Error", err.Error()}
	}
	plain := actor.Error{Code: e.Code, Message: e.Message}
	if e.Code != actor.CodeApp {
		plain.Message = namesOfJS.Replace(e.Message)
	}
	return []any{"Error", plain.Error(), []any{e.App, mayPass(e) && !e.Overloaded, e.Overloaded,
		e.Remote, e.Reset, encodeOrigin(e)}}
}

// namesOfJS replaces Go's names in the host's errors.
var namesOfJS = strings.NewReplacer(
	"call Storage.Sync", "await storage.sync()",
	"call Sync", "await storage.sync()",
	"calls of this Ref", "calls of this stub")

// mayPass reports whether the cause of e may be gone at a later attempt. A failed read counts, or a
// moment's trouble with a disk would use up the retries of steps and messages.
func mayPass(e *actor.Error) bool { return e.Retryable || e.Code == actor.CodeInternal }
