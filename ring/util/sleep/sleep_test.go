package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if err := For(ctx, time.Second); err != nil || time.Since(began) != time.Second {
			t.Errorf("a short sleep: %v after %v", err, time.Since(began))
		}
		for _, d := range []time.Duration{time.Hour, 0} {
			if err := For(ctx, d); err == nil || time.Since(began) != time.Minute {
				t.Errorf("a sleep of %v: %v after %v", d, err, time.Since(began))
			}
		}
	})
}
