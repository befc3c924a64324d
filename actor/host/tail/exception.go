package tail

import (
	"context"
	"strings"
)

// A script's exception reaches a record as a line of its log, which has the stack. The context of
// that line distinguishes it from what the script logs itself.

type (
	thrownKey   struct{}
	uncaughtKey struct{}
)

// WithThrown returns the context for logging an exception that the event's caller gets. It may be
// an ordinary result, so log it at level info. Records show it as an error: see [Log.Thrown].
func WithThrown(ctx context.Context) context.Context {
	return context.WithValue(ctx, thrownKey{}, true)
}

// IsThrown reports whether ctx comes from [WithThrown]. ctx may be nil.
func IsThrown(ctx context.Context) bool { return ctx != nil && ctx.Value(thrownKey{}) != nil }

// WithUncaught returns the context for logging a failure that no caller gets, as in a timer or in
// waitUntil. Its line gets a failed record of its own, because the event in progress may still
// succeed, and may have nothing to do with it.
func WithUncaught(ctx context.Context) context.Context {
	return context.WithValue(ctx, uncaughtKey{}, true)
}

// IsUncaught reports whether ctx comes from [WithUncaught]. ctx may be nil.
func IsUncaught(ctx context.Context) bool { return ctx != nil && ctx.Value(uncaughtKey{}) != nil }

// SetUncaught makes r fail with a logged exception. Its error omits the stack.
func (r *Record) SetUncaught(line string) {
	text, _, _ := strings.Cut(line, framePrefix)
	r.Outcome, r.Error = Failed, new(strings.Clone(text))
}
