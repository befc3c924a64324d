package js_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Computing takes no virtual time, so a critical section occupies the object.
func TestOverloadedObjectServesItsCapacity(t *testing.T) {
	slowtest.Only(t)
	const work = `await ctx.blockConcurrencyWhile(() => new Promise(r => setTimeout(r, 20)))`
	for name, body := range map[string]string{"works": work,
		"waits, then works": `await new Promise(r => setTimeout(r, 10));` + work} {
		t.Run(name, func(t *testing.T) {
			withPad(t, func(p pad) {
				var served, unsure atomic.Int64
				var wg sync.WaitGroup
				for range 1500 {
					wg.Go(func() {
						ctx, cancel := context.WithTimeout(p.t.Context(), 500*time.Millisecond)
						defer cancel()
						err := p.Ref("Pad/a").Call(ctx, "run", body, nil)
						e, ok := errors.AsType[*actor.Error](err)
						if err == nil {
							served.Add(1)
						} else if !ok || e.Outcome != actor.DidNotRun {
							unsure.Add(1)
						}
					})
					time.Sleep(time.Second / 150)
				}
				inTime := served.Load()
				wg.Wait()
				p.t.Logf("%d served of 500 possible; %d may have run", inTime, unsure.Load())
				if inTime < 450 || unsure.Load() >= 30 {
					p.t.Error("want at least 450, and fewer than 30")
				}
			})
		})
	}
}
