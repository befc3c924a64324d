package transport

import (
	"context"
	"time"
)

// The attempt timeout is how long a node may work on one attempt of a request. It is short at
// first, so that the sender soon asks another node if this one is cut off. A sender that retries
// must allow more each time. Otherwise a request that needs longer, such as a large export on a
// busy machine, would never succeed.
const (
	MinAttemptTimeout = 2 * time.Second
	MaxAttemptTimeout = time.Minute // bounds how long a request holds a node's resources
)

type attemptTimeoutKey struct{}

// WithAttemptTimeout raises the timeout for the requests that are sent with the context. It never
// lowers it, and never raises it above MaxAttemptTimeout.
func WithAttemptTimeout(ctx context.Context, d time.Duration) context.Context {
	if d <= AttemptTimeout(ctx) {
		return ctx
	}
	return context.WithValue(ctx, attemptTimeoutKey{}, min(d, MaxAttemptTimeout))
}

// AttemptTimeout returns the timeout for each attempt of a request that is sent with ctx.
func AttemptTimeout(ctx context.Context) time.Duration {
	d, _ := ctx.Value(attemptTimeoutKey{}).(time.Duration)
	return max(d, MinAttemptTimeout)
}
