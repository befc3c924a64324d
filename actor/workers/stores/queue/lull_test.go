package queue

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestSlowJobsThatOverlapCannotPutOffAMoveForever(t *testing.T) {
	var l lull
	now := time.Now()
	for range 3 {
		running := []*batch{{}}
		isHeld := l.holdsUp(running, now)
		if now = now.Add(program.EventTime); !isHeld || l.holdsUp(running, now) {
			t.Fatalf("the lull %+v has not begun, or not ended", l)
		}
	}
	running := []*batch{{}}
	if !l.holdsUp(running, now) || !l.holdsUp(running, now.Add(program.EventTime)) {
		t.Error("a handler can outlast the fourth lull")
	}
}
