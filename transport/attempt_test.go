package transport

import (
	"testing"
	"time"
)

func TestAttemptTimeoutOnlyGrowsToItsLimit(t *testing.T) {
	ctx := t.Context()
	for _, step := range []struct{ raise, want time.Duration }{
		{0, MinAttemptTimeout},
		{9 * time.Second, 9 * time.Second},
		{5 * time.Second, 9 * time.Second},
		{time.Hour, MaxAttemptTimeout},
	} {
		if ctx = WithAttemptTimeout(ctx, step.raise); AttemptTimeout(ctx) != step.want {
			t.Errorf("raised to %v: got %v, want %v", step.raise, AttemptTimeout(ctx), step.want)
		}
	}
}
