package client

import (
	"context"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// tellOwners answers the request for owners. It returns nil for any other.
func (f *fakeCluster) tellOwners(q *transport.Request) []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	var shards []ring.ShardID
	if !f.tells || q.Name != transport.RequestOwners ||
		transport.DecodeBody(q.Body, &shards) != nil {
		return nil
	}
	f.told++
	var owners []transport.Owner
	for _, s := range shards {
		owners = append(owners, transport.Owner{Node: uint64(f.owners[s]), Token: f.tokens[s]})
	}
	body, _ := msgpack.Marshal(owners)
	return body
}

func (f *fakeCluster) tell() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.tells = true
}

// Calls wait for a silent node only until another one has its shards. Calls that come later do not
// wait at all, also those of shards that had no call waiting.
func TestTakeoverEndsTheWait(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		f.tell()
		dead, keys := f.busiest()
		r, once := c.Object("T", keys[0]), c.Object("T", keys[1])
		adds(t, r, 0, 5)()
		defer f.fallSilent(dead)()
		start := time.Now()
		p := r.Start(t.Context(), "Add", 99)
		again := once.Start(t.Context(), "Add", 0, actor.Idempotent("k"))
		time.Sleep(550 * time.Millisecond)
		for _, key := range keys {
			f.move(f.shard("T", key), dead.id%3+1)
		}
		wantError(t, p.Wait(t.Context(), nil), actor.ErrUnreachable, actor.MayHaveRun,
			"has taken over")
		if err := again.Wait(t.Context(), nil); err != nil {
			t.Errorf("a call with an idempotency key: %v", err)
		}
		if took := time.Since(start); took > 550*time.Millisecond+takeoverPause {
			t.Errorf("the takeover was noticed after %v", took)
		}
		within(t, "the next calls", 0, adds(t, r, 5, 10))
		for _, key := range keys[2:] {
			within(t, "calls of other shards", 0, adds(t, c.Object("T", key), 0, 3))
		}
		wantLog(t, f, keys[0], 10)
	})
}

// A slow node that has lost one shard still answers the calls of the others.
func TestSlowOwnerLosesNoCall(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		f.tell()
		slow, keys := f.busiest()
		kept, moved := c.Object("T", keys[0]), c.Object("T", keys[1])
		adds(t, kept, 0, 1)()
		open := slow.block()
		wait := adds(t, kept, 1, 2)
		p := moved.Start(t.Context(), "Add", 99)
		f.move(f.shard("T", keys[1]), slow.id%3+1)
		wantError(t, p.Wait(t.Context(), nil), actor.ErrUnreachable, actor.MayHaveRun,
			"has taken over")
		within(t, "calls of the shard that has moved", 0, adds(t, moved, 0, 3))
		time.Sleep(300 * time.Millisecond)
		open()
		wait()
		wantLog(t, f, keys[0], 2)
		wantLog(t, f, keys[1], 3)
	})
}

// Once a silent node has lost a shard, no further call is sent to it, to be given up later.
func TestNoCallFollowsATakeover(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		f.tell()
		dead, keys := f.busiest()
		first, waits := c.Object("T", keys[0]), c.Object("T", keys[1])
		adds(t, first, 0, 1)()
		defer f.fallSilent(dead)()
		p, q := first.Start(t.Context(), "Add", 99), waits.Start(t.Context(), "Add", 99)
		f.move(f.shard("T", keys[0]), dead.id%3+1)
		wantError(t, p.Wait(t.Context(), nil), actor.ErrUnreachable, actor.MayHaveRun)
		wait := adds(t, c.Object("T", keys[2]), 0, 3) // its shard has not moved yet
		time.Sleep(100 * time.Millisecond)
		for _, key := range keys[1:] {
			f.move(f.shard("T", key), dead.id%3+1)
		}
		wait()
		wantError(t, q.Wait(t.Context(), nil), actor.ErrUnreachable, actor.MayHaveRun)
	})
}

// A long event on a healthy node makes the client ask nobody.
func TestLongEventRaisesNoDoubt(t *testing.T) {
	bubble(t, 3, func(t *testing.T, f *fakeCluster, c *Client) {
		f.tell()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p := c.Object("T", "k").Start(ctx, "Park", nil)
		release := <-f.parked
		time.Sleep(10 * time.Second)
		release()
		err := p.Wait(ctx, nil)
		f.mu.Lock()
		defer f.mu.Unlock()
		if err != nil || f.told > 0 {
			t.Errorf("%v; other nodes were asked %d times", err, f.told)
		}
	})
}
