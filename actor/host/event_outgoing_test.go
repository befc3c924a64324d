package host

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// slowRef is an object that answers each call after a second.
type slowRef struct{ actor.Ref }

func (s slowRef) Start(context.Context, string, any, ...actor.CallOption) *actor.Pending {
	return hosting.NewPending(s)
}

func (slowRef) Wait(context.Context, any) error {
	time.Sleep(time.Second)
	return nil
}

// TestTwoWaitersOfOneCall checks that an event no longer counts as waiting for a call after two of
// its goroutines have waited for it.
func TestTwoWaitersOfOneCall(t *testing.T) {
	o := Options{Objects: func(actor.ID) actor.Ref { return slowRef{} }}
	inAlarms(t, o, func(w *alarmTest) {
		end := make(chan struct{})
		answered := make(chan struct{})
		w.hooks.do["two"] = func(ctx context.Context, p *probe) (string, error) {
			call := p.s.Object("Probe", "x").Start(ctx, "Read", nil)
			var wg sync.WaitGroup
			for range 2 {
				wg.Go(func() { _ = call.Wait(ctx, nil) })
			}
			wg.Wait()
			close(answered)
			<-end
			return "", nil
		}
		w.send("k", "Do", "two")
		<-answered
		back := w.send("k", "Read", nil,
			func(c *Call) { c.Chain, c.Waiting = []string{"Probe/x"}, 1 })
		close(end)
		back.want(int64(0))
	})
}
