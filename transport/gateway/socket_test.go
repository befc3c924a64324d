package gateway

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
)

func TestRefusedEventWaitsAsLongAsTheOwnerAsks(t *testing.T) {
	for try := range 20 {
		asked := retryPauseAfter(&actor.Error{RetryAfter: 4 * time.Second}, try)
		own := retryPauseAfter(&actor.Error{}, try)
		if asked < 4*time.Second || asked > 6*time.Second || own <= 0 || own > maxEventPause {
			t.Errorf("try %d: %v if the owner asks for 4s, and %v otherwise", try, asked, own)
		}
	}
}

func TestRefusedEventIsNotSentAgainJustBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()

		if !awaitRetry(ctx, time.Second) {
			t.Error("there is no attempt a second before the deadline")
		}
		if awaitRetry(ctx, time.Second-time.Millisecond) {
			t.Error("there is an attempt a millisecond before the deadline")
		}
	})
}
