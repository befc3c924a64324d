package client

import (
	"context"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

func TestCallRefusedForLoadIsSentOnceAndHoldsUpNoOther(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		r := c.Object("T", "k")
		r.Start(t.Context(), "Park", nil)
		release := <-f.parked
		defer release()
		before := f.count()
		e := wantError(t, r.Call(t.Context(), "Shed", nil, nil, actor.Idempotent("k")),
			actor.ErrOverloaded, actor.DidNotRun)
		if sent := f.count() - before; sent != 1 || e.RetryAfter != 1500*time.Millisecond {
			t.Errorf("sent %d times; retry after %v", sent, e.RetryAfter)
		}
		within(t, "later calls", 0, adds(t, r, 0, 3))
	})
}

func TestRetriesOfManyRefsShareABudget(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		const refs = 4000
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		for range refs {
			c.Object("T", "k").Start(ctx, "Ghost", nil)
		}
		time.Sleep(2 * time.Second)
		if tries, left := f.count(), c.backingOff.Load(); tries > 4*refs || left != 0 {
			t.Errorf("%d calls took %d tries; %d streams still back off", refs, tries, left)
		}
	})
}
