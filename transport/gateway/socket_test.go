package gateway

import (
	"testing"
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
