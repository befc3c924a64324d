package peers

import (
	"context"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// bucket is a token bucket for bytes. It is pure: the caller says what time it is.
type bucket struct {
	rate  float64 // bytes a second
	burst float64 // bytes that may pass at once after a pause
	level float64 // bytes that may pass now; below zero while the bucket is in debt
	at    time.Duration
}

// reserve lets n bytes pass and returns how long to wait before they go. The bucket may go into
// debt, which delays the next caller.
func (b *bucket) reserve(now time.Duration, n int) (wait time.Duration) {
	b.level = min(b.burst, b.level+b.rate*(now-b.at).Seconds())
	b.at = now
	if b.level < 0 {
		wait = time.Duration(-b.level / b.rate * float64(time.Second))
	}
	b.level -= float64(n)
	return wait
}

// throttle is a bucket with a clock. It is safe for concurrent use.
type throttle struct {
	start  time.Time
	mu     sync.Mutex
	bucket bucket
}

func newThrottle(rate, burst int) *throttle {
	return &throttle{
		start:  time.Now(),
		bucket: bucket{rate: float64(rate), burst: float64(burst), level: float64(burst)},
	}
}

// wait returns when n bytes may pass, or with the cause of ctx's end.
func (t *throttle) wait(ctx context.Context, n int) error {
	t.mu.Lock()
	wait := t.bucket.reserve(time.Since(t.start), n)
	t.mu.Unlock()
	if wait <= 0 {
		return ctx.Err()
	}
	sleep.For(ctx, wait)
	return context.Cause(ctx)
}

// Throttle counts bytes against the rate of this node's snapshots, and waits until they may pass.
func (p *Peers) Throttle(ctx context.Context, bytes int) error { return p.rate.wait(ctx, bytes) }
