package host

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/cpu"
)

func TestEventsThatSleepHoldNoCPU(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.open(2, true)
		w.h.cpu.AssumeShortage(time.Hour)
		w.hooks.do["sleep"] = func(ctx context.Context, p *probe) (string, error) {
			time.Sleep(time.Minute)
			return "done", p.s.Storage().Sync(ctx)
		}
		var calls []*pendingCall
		for i := range 200 {
			calls = append(calls, w.send(fmt.Sprint(i), "Do", "sleep"))
		}
		time.Sleep(time.Minute + 30*time.Second)
		for _, c := range calls {
			c.want("done")
		}
	})
}

func TestCallThatGetsNoCPUDidNotRun(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.open(2, true)
		w.h.cpu.AssumeShortage(time.Hour)
		// The line is held back while one event for each CPU is in progress, and an engine is busy.
		w.h.family = w.h.classes["Probe"]
		engine := make(chanLock)
		for range 20 * runtime.GOMAXPROCS(0) {
			go new(cpu.Engine).Lock(engine)
		}
		runs := 0
		w.hooks.do["wait"] = func(context.Context, *probe) (string, error) { <-engine; return "", nil }
		w.hooks.do["count"] = func(context.Context, *probe) (string, error) {
			runs++
			return fmt.Sprint(runs), nil
		}
		for i := range runtime.GOMAXPROCS(0) {
			w.send(fmt.Sprint(i), "Do", "wait").held()
		}
		hasty := w.send("a", "Do", "count",
			func(c *Call) { c.Deadline = time.Now().Add(50 * time.Millisecond) })
		first, second := w.send("a", "Do", "count"), w.send("a", "Do", "count")
		time.Sleep(40 * time.Millisecond)
		close(engine)
		e := hasty.fails(actor.ErrOverloaded, actor.DidNotRun)
		if s := w.h.CPU(); e.RetryAfter <= 0 || s.Refused != 1 || s.Class != "Probe" {
			t.Errorf("retry after %v; %+v", e.RetryAfter, s)
		}
		time.Sleep(30 * time.Second)
		first.want("1")
		second.want("2")
	})
}

// chanLock is locked until it is closed. A wait for a mutex would stop virtual time.
type chanLock chan struct{}

func (l chanLock) Lock()   { <-l }
func (l chanLock) Unlock() {}
