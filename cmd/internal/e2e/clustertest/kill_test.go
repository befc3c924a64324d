package clustertest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// killCounters is the number of counters. They are spread over all shards, so each node owns about
// a third.
const killCounters = 1000

var (
	killRounds = flag.Int("kill.rounds", slowtest.Pick(3, 15), "how many nodes TestKill kills")
	killBinary = flag.String("kill.binary", "", "the nodes' binary in TestKill; default: this one")
)

// TestKill kills node processes while callers increment counters: first one at a time, and at last
// all at once. The callers' answers must be linearizable, and no acknowledged call may be lost.
func TestKill(t *testing.T) {
	slowtest.Step(t, "kill")
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	choose := rand.New(rand.NewPCG(seed, 0))
	nodes := cmdtest.StartNodesOf(t, *killBinary, 3)
	h := newHistory(t, nodes)
	h.waitForMore(t, killCounters, "with all nodes there")
	for round := range *killRounds {
		victim := nodes[choose.IntN(len(nodes))]
		t.Logf("round %d: node %d, %d acknowledged so far", round+1, victim.Number,
			h.acknowledged())
		killed := time.Since(h.began)
		victim.Kill(t)
		h.waitForMore(t, 2*killCounters, "with one node of three gone")
		victim.Start(t)
		victim.WaitServing(t)
		h.waitForMore(t, 2*killCounters, "with the node back")
		t.Logf("the longest that a caller waited around the kill: %v",
			h.longest(killed).Round(time.Millisecond))
	}
	for _, n := range nodes {
		n.Kill(t)
	}
	for _, n := range nodes {
		n.Start(t)
	}
	for _, n := range nodes {
		n.WaitServing(t)
	}
	h.waitForMore(t, 2*killCounters, "after all nodes were killed at once")
	h.finish(t)
	for _, n := range nodes {
		if strings.Contains(n.Err.String(), "panic") {
			t.Errorf("node %d: stderr:\n%s", n.Number, n.Err)
		}
	}
}

// increment is one call from its caller's view. value is the result; 0 if it failed and may have
// run.
type increment struct {
	began, ended time.Duration
	value        int64
}

// history makes callers increment counters all the time, and records the answers.
type history struct {
	cl      *client.Client
	began   time.Time
	stop    chan struct{}
	callers sync.WaitGroup
	acked   atomic.Int64
	failed  atomic.Int64 // with any outcome
	lastErr atomic.Pointer[error]

	readsMayFail atomic.Bool // such an increment must have no effect

	mu  sync.Mutex
	ops map[string][]increment // by object, without calls that certainly did not run
}

func newHistory(t *testing.T, nodes []*cmdtest.Node) *history {
	t.Helper()
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.Listen)
	}
	cl, err := client.Dial(t.Context(), servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	h := &history{cl: cl, began: time.Now(), stop: make(chan struct{}),
		ops: map[string][]increment{}}
	for range 32 {
		h.callers.Go(func() { h.caller(t) })
	}
	t.Cleanup(func() { h.end(); cl.Close() })
	return h
}

func (h *history) end() {
	select {
	case <-h.stop:
	default:
		close(h.stop)
	}
	h.callers.Wait()
}

func (h *history) caller(t *testing.T) {
	for {
		key := fmt.Sprintf("kill-%d", rand.IntN(killCounters))
		select {
		case <-h.stop:
			return
		default:
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		op := increment{began: time.Since(h.began)}
		// A new reference for each call: the order of one reference must not hide a fault.
		v, err := actor.Call[int64](ctx, h.cl.Object("Counter", key), "Increment", 1)
		cancel()
		op.ended, op.value = time.Since(h.began), v
		if err != nil {
			h.failed.Add(1)
			h.lastErr.Store(&err)
		}
		if e := (*actor.Error)(nil); err != nil && errors.As(err, &e) {
			switch e.Outcome {
			case actor.DidNotRun:
				continue
			case actor.Ran:
				if h.readsMayFail.Load() && e.Code == actor.CodeInternal {
					continue
				}
				t.Errorf("increment of %s: %v", key, err)
				return
			}
			op.value = 0
		} else if err != nil {
			t.Errorf("increment of %s: an error of no kind: %v", key, err)
			return
		} else {
			h.acked.Add(1)
		}
		h.mu.Lock()
		h.ops[key] = append(h.ops[key], op)
		h.mu.Unlock()
	}
}

func (h *history) acknowledged() int64 { return h.acked.Load() }

func (h *history) waitForMore(t *testing.T, n int64, when string) {
	t.Helper()
	goal := h.acked.Load() + n
	cmdtest.Eventually(t, fmt.Sprintf("%d more increments %s", n, when), func() bool {
		return h.acked.Load() >= goal
	})
}

// longest returns the longest successful call that was in progress at the given moment, or began
// within a second after it.
func (h *history) longest(at time.Duration) (d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, ops := range h.ops {
		for _, op := range ops {
			if op.value != 0 && op.ended > at && op.began < at+time.Second {
				d = max(d, op.ended-max(op.began, at))
			}
		}
	}
	return d
}

// finish ends the callers, reads the counters and checks the history.
func (h *history) finish(t *testing.T) {
	t.Helper()
	h.end()
	var calls, counted atomic.Int64
	var readers sync.WaitGroup
	keys := slices.Sorted(maps.Keys(h.ops))
	for i := range 8 {
		readers.Go(func() {
			for _, key := range keys[len(keys)*i/8 : len(keys)*(i+1)/8] {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				final, err := actor.Call[int64](ctx, h.cl.Object("Counter", key), "Get", nil)
				cancel()
				if err != nil {
					t.Errorf("reading %s: %v", key, err)
					return
				}
				if err := checkIncrements(h.ops[key], final); err != nil {
					t.Errorf("%s: %v", key, err)
				}
				calls.Add(int64(len(h.ops[key])))
				counted.Add(final)
			}
		})
	}
	readers.Wait()
	t.Logf(
		"%d objects, %d increments, of which %d acknowledged; %d counted", len(keys), calls.Load(),
		h.acknowledged(), counted.Load(),
	)
}

// checkIncrements returns an error if a history of increments by one, with the counter read after
// all of them, is not linearizable. Every returned value is the call's place in the only possible
// order. So values are unique and follow real time, and all places between are taken by calls that
// may have run.
func checkIncrements(ops []increment, final int64) error {
	var known []increment
	for _, op := range ops {
		if op.value != 0 {
			known = append(known, op)
		}
	}
	if final < int64(len(known)) || final > int64(len(ops)) {
		return fmt.Errorf(
			"the counter is %d after %d acknowledged increments and %d that may have run", final,
			len(known), len(ops)-len(known),
		)
	}
	slices.SortFunc(known, func(a, b increment) int { return int(a.value - b.value) })
	latestBegin := time.Duration(-1)
	for i, op := range known {
		switch {
		case op.value < 1 || op.value > final:
			return fmt.Errorf("an increment returned %d; the counter is %d", op.value, final)
		case i > 0 && op.value == known[i-1].value:
			return fmt.Errorf("two increments returned %d", op.value)
		case op.ended < latestBegin:
			return fmt.Errorf(
				"the increment that returned %d had ended before one began that returned less",
				op.value,
			)
		}
		latestBegin = max(latestBegin, op.began)
	}
	return nil
}

func TestCheckIncrements(t *testing.T) {
	for _, c := range []struct {
		name  string
		ops   []increment
		final int64
		ok    bool
	}{
		{"in order", []increment{{0, 1, 1}, {2, 3, 2}}, 2, true},
		{"overlapping, reversed", []increment{{0, 5, 2}, {1, 6, 1}}, 2, true},
		{"unknown, ran", []increment{{0, 1, 1}, {2, 3, 0}, {4, 5, 3}}, 3, true},
		{"unknown, did not run", []increment{{0, 1, 1}, {2, 3, 0}, {4, 5, 2}}, 2, true},
		{"acknowledged, lost", []increment{{0, 1, 1}, {2, 3, 2}}, 1, false},
		{"ran twice", []increment{{0, 1, 1}, {2, 3, 3}}, 3, false},
		{"the same value twice", []increment{{0, 9, 1}, {0, 9, 1}}, 2, false},
		{"stale", []increment{{0, 1, 2}, {2, 3, 1}}, 2, false},
		{"beyond the end", []increment{{0, 1, 5}, {2, 3, 1}}, 2, false},
	} {
		if err := checkIncrements(c.ops, c.final); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
