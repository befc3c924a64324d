package actor

import "context"

// CallerKey is the context key for the caller, a *Principal that never changes. For hosts.
type CallerKey struct{}

// CallerOf is Caller without a copy. It returns nil if no caller is set. For hosts.
func CallerOf(ctx context.Context) *Principal {
	p, _ := ctx.Value(CallerKey{}).(*Principal)
	return p
}
