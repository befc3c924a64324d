package clustertest

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// relay is an object that calls another one.
type relay struct{ s *actor.State }

func newRelay(_ context.Context, s *actor.State) (*relay, error) { return &relay{s}, nil }

func (r *relay) Wait(ctx context.Context, ms int64) error {
	select {
	case <-time.After(time.Duration(ms) * time.Millisecond):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// hop is a call that involves another relay.
type hop struct {
	Key string
	MS  int64
}

// Via makes another relay wait, and then waits itself for the same time.
func (r *relay) Via(ctx context.Context, h hop) error {
	if err := r.s.Object("Relay", h.Key).Call(ctx, "Wait", h.MS, nil); err != nil {
		return err
	}
	return r.Wait(ctx, h.MS)
}

// callRelays runs 64 callers, whose objects call other objects, until the returned function is
// called. Sixteen of them sometimes make a call that takes up to longest. No call may fail.
func callRelays(t *testing.T, nodes []*cmdtest.Node,
	longest time.Duration) (end func() (calls int64)) {
	var seeds []string
	for _, n := range nodes {
		seeds = append(seeds, n.Listen)
	}
	cl, err := client.Dial(t.Context(), seeds, nil)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	var over atomic.Bool
	var calls atomic.Int64
	for i := range 64 {
		wg.Go(func() {
			caller := cl.Object("Relay", "caller"+strconv.Itoa(i))
			for n := 0; !over.Load(); n++ {
				ms := int64(0)
				if i < 16 && n%500 == 100 {
					ms = rand.Int64N(longest.Milliseconds() / 2)
				}
				began := time.Now()
				if err := caller.Call(context.Background(), "Via",
					hop{"called" + strconv.Itoa(rand.IntN(1000)), ms}, nil); err != nil {
					t.Errorf(
						"a call that was to take %v failed after %v: %v",
						2*time.Duration(ms)*time.Millisecond, time.Since(began), err,
					)
					return
				}
				calls.Add(1)
			}
		})
	}
	return func() int64 {
		over.Store(true)
		wg.Wait()
		cl.Close()
		return calls.Load()
	}
}

// TestRollingRestart stops one node process after the other with SIGTERM and starts it again, under
// load. No call may fail. Events take up to a second.
func TestRollingRestart(t *testing.T) {
	slowtest.Step(t, "kill")
	restartInTurn(t, 1, time.Second)
}

// TestRollingRestartWithLongEvents restarts all nodes under events of up to 10 s.
func TestRollingRestartWithLongEvents(t *testing.T) {
	restartInTurn(t, slowtest.Pick(1, 3), 10*time.Second)
}

// The nodes have slow timing. With the default one, an owner loses its lease if the machine stops
// it for 400 ms, and then a call may rightly fail.
func restartInTurn(t *testing.T, rounds int, longest time.Duration) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3, "--timing", "slow")
	h := newHistory(t, nodes)
	endRelays := callRelays(t, nodes, longest)
	h.waitForMore(t, 3*killCounters, "with all nodes there") // by then most objects are in memory
	for range rounds {
		for _, n := range nodes {
			stopped := time.Since(h.began)
			n.Terminate(t)
			took := time.Since(h.began) - stopped
			h.waitForMore(t, killCounters, "with one node of three stopped")
			n.Start(t)
			n.WaitServing(t)
			h.waitForMore(t, killCounters, "with the node back")
			t.Logf(
				"node %d stopped in %v; the longest that a caller waited around it: %v", n.Number,
				took.Round(time.Millisecond), h.longest(stopped).Round(time.Millisecond),
			)
		}
	}
	t.Logf("%d calls through another object", endRelays())
	h.finish(t)
	if n := h.failed.Load(); n > 0 {
		t.Errorf("%d calls failed, the last one: %v", n, *h.lastErr.Load())
	}
	for _, n := range nodes {
		if n.Err.String() != "" {
			t.Logf("node %d, stderr:\n%s", n.Number, n.Err)
		}
	}
}
