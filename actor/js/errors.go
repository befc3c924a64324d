package js

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/engine"
)

// thrown is an exception with which a handler has ended.
type thrown struct {
	tree          any // see runtime/values.js
	name, message string
	stack         string // not mapped
}

// thrown returns the exception that four arguments from i on describe. Only its tree keeps secrets.
func (v *version) thrown(a engine.Args, i int) *thrown {
	return &thrown{tree: a.Any(i), name: a.Text(i + 1), message: v.redactor.Replace(a.Text(i + 2)),
		stack: v.redactor.Replace(a.Text(i + 3))}
}

func (t *thrown) Error() string { return cmp.Or(t.name, "Error") + ": " + t.message }

// failure returns t as callers in Go get it: an application error of its name.
func (t *thrown) failure() *actor.Error {
	return &actor.Error{Code: actor.CodeApp, Outcome: actor.Ran, App: cmp.Or(t.name, "Error"),
		Message: t.message}
}

// logThrown logs t with its stack. Use level info if a caller gets it, too.
func (in *instance) logThrown(ctx context.Context, level slog.Level, t *thrown) {
	if l := in.log(); l.Enabled(ctx, level) {
		l.Log(ctx, level, in.iso.version.stacks.after("Uncaught "+t.Error(), t.stack))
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
var errUpdated = &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun, Retryable: true,
	Reset: true, Message: "Durable Object reset because its code was updated."}

// brokenText returns what the callers of an object hear when its isolate has ended.
func brokenText(why error) string {
	switch {
	case errors.Is(why, engine.ErrMemory):
		return "Durable Object's isolate exceeded its memory limit and was reset."
	case errors.Is(why, engine.ErrTime):
		return "Durable Object exceeded its CPU time limit and was reset."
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
	if !ok {
		return []any{"Error", err.Error()}
	}
	plain := actor.Error{Code: e.Code, Message: e.Message}
	return []any{"Error", plain.Error(), []any{e.App, e.Retryable && !e.Overloaded, e.Overloaded,
		e.Remote, e.Reset}}
}
