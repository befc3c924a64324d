package transport

import (
	"context"
	"time"
)

// Patience is how long a node may work on one attempt of a request. The first attempt gets little,
// so that the sender soon asks another node if this one is cut off. A sender that retries must
// allow more each time. Otherwise a request that needs longer, such as a large export on a busy
// machine, would never succeed.
const (
	MinPatience = 2 * time.Second
	MaxPatience = time.Minute // bounds how long a request holds a node's resources
)

type patienceKey struct{}

// WithPatience raises the patience for the requests that are sent with the context. It never lowers
// it, and never raises it above MaxPatience.
func WithPatience(ctx context.Context, d time.Duration) context.Context {
	if d <= Patience(ctx) {
		return ctx
	}
	return context.WithValue(ctx, patienceKey{}, min(d, MaxPatience))
}

// Patience returns the patience for the requests that are sent with ctx.
func Patience(ctx context.Context) time.Duration {
	d, _ := ctx.Value(patienceKey{}).(time.Duration)
	return max(d, MinPatience)
}
