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
		e := wantError(t, r.Call(t.Context(), "Shed", nil, nil), actor.ErrOverloaded,
			actor.DidNotRun)
		// A call with a key is sent once too, but it does hold up the later calls of its Ref.
		wantError(t, c.Object("T", "k").Call(t.Context(), "Shed", nil, nil, actor.Idempotent("k")),
			actor.ErrOverloaded, actor.DidNotRun)
		if sent := f.count() - before; sent != 2 || e.RetryAfter != 1500*time.Millisecond {
			t.Errorf("two calls took %d tries; retry after %v", sent, e.RetryAfter)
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

func TestNodeIsNotSilentWhileItsRepliesAreHandled(t *testing.T) {
	f := newFakeCluster(t, 3)
	c := dial(t, f, &Options{KeepAlive: time.Hour})
	slow, other := c.Object("T", "k").(*ref), c.Object("T", "k")
	slow.Start(t.Context(), "Park", nil)
	answerSlow := <-f.parked
	p := other.Start(t.Context(), "Park", nil)
	answerOther := <-f.parked
	slow.mu.Lock()
	l := slow.sender.(*link)
	answerSlow()
	eventually(t, "the reader has taken the reply", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.pending) == 1
	})
	answerOther()
	for range 20 {
		l.checkAlive(time.Second)
	}
	slow.mu.Unlock()
	if err := p.Wait(t.Context(), nil); err != nil {
		t.Error(err)
	}
}
