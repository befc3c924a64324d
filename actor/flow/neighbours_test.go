//go:build slow

package flow_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node/nodetest"
)

// crowd is much work that waits in one way, from the same moment on.
type crowd struct {
	how           string
	at            time.Time
	release       chan struct{}
	waiting, done atomic.Int64
}

func (c *crowd) hang(context.Context) error {
	c.waiting.Add(1)
	<-c.release
	c.done.Add(1)
	return nil
}

type crowdMember struct {
	s *actor.State
	c *crowd
}

func (m *crowdMember) Start(ctx context.Context, _ int) error {
	return m.s.Storage().SetAlarm(ctx, m.c.at)
}

func (m *crowdMember) Hang(ctx context.Context) error { return m.c.hang(ctx) }

func (m *crowdMember) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	other := actor.ID{Class: "Crowd", Key: "of " + m.s.ID().Key}
	switch m.c.how {
	case "await":
		return m.s.Await(ctx, m.c.hang)
	case "call":
		return m.s.Object(other.Class, other.Key).Call(ctx, "Hang", nil, nil)
	case "message":
		return m.s.Send(ctx, other, "Hang", nil)
	}
	return m.Hang(ctx)
}

func (c *crowd) defineClass() actor.Class {
	if c.how == "step" {
		return flow.Define("Crowd", 1, func(f *flow.Flow, _ int) error {
			_ = f.SleepUntil("start", c.at)
			return f.Do("hang", c.hang)
		})
	}
	return actor.Define("Crowd", func(_ context.Context, s *actor.State) (*crowdMember, error) {
		return &crowdMember{s, c}, nil
	})
}

// The quiet class needs a schedule, a step, a message and a reply in each round.
func TestWorkThatWaitsHoldsUpNoOtherClass(t *testing.T) {
	for how, size := range map[string]struct{ all, least, most int64 }{
		"await": {10_000, 4096, 4096}, "block": {2000, 64, 448}, "call": {2000, 64, 448},
		"step": {12_000, 8192, 8192}, "message": {6000, 6000, 6000},
	} {
		test := func(t *testing.T) {
			c := &crowd{how: how, at: time.Now().Add(20 * time.Second),
				release: make(chan struct{})}
			late := make(chan time.Duration, 6)
			quiet := flow.Define("Quiet", 1, func(f *flow.Flow, second int) error {
				at := c.at.Add(time.Duration(second)*time.Second + time.Millisecond)
				_ = f.SleepUntil("start", at)
				_ = f.Call("add", seller("s"), "Add", 1, nil)
				return f.Do("note", func(context.Context) error {
					late <- time.Since(at)
					return nil
				})
			})
			client := nodetest.Start(t, 1, c.defineClass(), quiet,
				actor.Define("Seller", NewBook)).Client()
			var wg sync.WaitGroup
			for class, n := range map[string]int{"Crowd": int(size.all), "Quiet": cap(late)} {
				for i := range n {
					wg.Go(func() {
						ref := client.Object(class, fmt.Sprint(i))
						err := ref.Call(t.Context(), "Start", i, nil)
						if err != nil {
							t.Error(err)
						}
					})
					if i%1000 == 999 {
						wg.Wait()
					}
				}
			}
			wg.Wait()
			time.Sleep(time.Until(c.at) + 6*time.Second)
			n := c.waiting.Load()
			close(c.release)
			var worst time.Duration
			for range cap(late) {
				worst = max(worst, <-late)
			}
			time.Sleep(10 * time.Second)
			t.Logf("%d waited, %d are done; the quiet class was %v late", n, c.done.Load(), worst)
			if worst > 100*time.Millisecond || n < size.least || n > size.most ||
				c.done.Load() != size.all {
				t.Errorf("want %+v, and at most 100 ms", size)
			}
		}
		t.Run(how, func(t *testing.T) { synctest.Test(t, test) })
	}
}
