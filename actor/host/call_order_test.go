package host

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

type sharedOrder struct{ refused atomic.Bool }

func (o *sharedOrder) NoteRefusal()        { o.refused.Store(true) }
func (o *sharedOrder) WouldOvertake() bool { return o.refused.Load() }

func TestQueuedCallDoesNotOvertakeARefusedOne(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.open(2, true)
		done := make(chan struct{})
		w.hooks.do["long"] = func(context.Context, *probe) (string, error) {
			<-time.After(2 * time.Second)
			close(done)
			return "", nil
		}
		w.hooks.do["short"] = func(context.Context, *probe) (string, error) { return "ran", nil }
		order := new(sharedOrder)
		w.send("a", "Do", "long").held()
		w.send("a", "Do", "short",
			func(c *Call) { c.Order, c.Deadline = order, time.Now().Add(time.Second) })
		later := w.send("a", "Do", "short", func(c *Call) { c.Order = order })
		unrelated := w.send("a", "Do", "short")
		<-done
		if e := later.fails(actor.ErrNotOwner, actor.DidNotRun); !e.Retryable {
			t.Errorf("the client would not send the later call again: %v", e)
		}
		unrelated.want("ran")
	})
}
