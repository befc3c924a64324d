package transport

import (
	"testing"
	"time"
)

func TestPatienceOnlyGrowsToItsLimit(t *testing.T) {
	ctx := t.Context()
	for _, step := range []struct{ raise, want time.Duration }{
		{0, MinPatience},
		{9 * time.Second, 9 * time.Second},
		{5 * time.Second, 9 * time.Second},
		{time.Hour, MaxPatience},
	} {
		if ctx = WithPatience(ctx, step.raise); Patience(ctx) != step.want {
			t.Errorf("raised to %v: got %v, want %v", step.raise, Patience(ctx), step.want)
		}
	}
}
