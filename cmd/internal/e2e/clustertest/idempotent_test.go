package clustertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// onceCounters is the number of counters that the callers share. It is small enough that each has a
// call in flight when its owner dies.
const onceCounters = 16

// TestConformanceIdempotent kills owners while callers increment counters. Each call has its own
// key and is repeated until it is answered: by the client within a short deadline, and then by the
// caller. Each key counts once, and its answer stays the same.
func TestConformanceIdempotent(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3)
	o := newOnce(t, nodes)
	o.waitForMore(t, 500)
	for round := range 2 {
		victim := o.owner(t, fmt.Sprintf("once-%d", rand.IntN(onceCounters)))
		victim.Kill(t)
		o.waitForMore(t, 500)
		victim.Start(t)
		victim.WaitServing(t)
		o.waitForMore(t, 500)
		t.Logf(
			"round %d: node %d was killed; %d calls answered, %d tries failed and may have run, "+
				"%d answers asked for again",
			round+1, victim.Number, o.answered.Load(), o.unsure.Load(), o.replayed.Load(),
		)
	}
	o.finish(t)
}

// once runs callers that repeat their calls.
type once struct {
	cl       *client.Client
	nodes    []*cmdtest.Node
	stop     chan struct{}
	end      func()
	callers  sync.WaitGroup
	answered atomic.Int64
	unsure   atomic.Int64
	replayed atomic.Int64

	mu     sync.Mutex
	values map[string][]int64 // the answers to the calls, by counter
}

func newOnce(t *testing.T, nodes []*cmdtest.Node) *once {
	t.Helper()
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.Listen)
	}
	cl, err := client.Dial(t.Context(), servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	o := &once{cl: cl, nodes: nodes, stop: make(chan struct{}), values: map[string][]int64{}}
	o.end = sync.OnceFunc(func() { close(o.stop); o.callers.Wait() })
	for i := range 16 {
		o.callers.Go(func() { o.caller(t, i) })
	}
	t.Cleanup(func() { o.end(); cl.Close() })
	return o
}

// said is an answer to a caller.
type said struct {
	counter, key string
	value        int64
}

func (o *once) caller(t *testing.T, number int) {
	var recent []said
	for i := 0; ; i++ {
		select {
		case <-o.stop:
			return
		default:
		}
		s := said{
			counter: fmt.Sprintf("once-%d", rand.IntN(onceCounters)),
			key:     fmt.Sprintf("caller %d, call %d", number, i),
		}
		var ok bool
		if s.value, ok = o.increment(t, s); !ok {
			return
		}
		o.mu.Lock()
		o.values[s.counter] = append(o.values[s.counter], s.value)
		o.mu.Unlock()
		o.answered.Add(1)
		if recent = append(recent, s); len(recent) > 8 {
			recent = recent[1:]
		}
		if rand.IntN(4) > 0 {
			continue
		}
		old := recent[rand.IntN(len(recent))]
		again, ok := o.increment(t, old)
		if !ok {
			return
		}
		o.replayed.Add(1)
		if again != old.value {
			t.Errorf("%s, %s: answered %d, and later %d", old.counter, old.key, old.value, again)
			return
		}
	}
}

// increment repeats one call until it is answered. Each try is so short that it ends while an owner
// is replaced.
func (o *once) increment(t *testing.T, s said) (int64, bool) {
	giveUp := time.Now().Add(30 * time.Second)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		v, err := actor.Call[int64](ctx, o.cl.Object("Counter", s.counter), "Increment", 1,
			actor.Idempotent(s.key))
		cancel()
		e := (*actor.Error)(nil)
		switch {
		case err == nil:
			return v, true
		case !errors.As(err, &e) || e.Outcome == actor.Ran:
			t.Errorf("%s, %s: %v", s.counter, s.key, err)
			return 0, false
		case time.Now().After(giveUp):
			t.Errorf("%s, %s: no answer for 30 s, last %v", s.counter, s.key, err)
			return 0, false
		case e.Outcome == actor.MayHaveRun:
			o.unsure.Add(1)
		}
	}
}

func (o *once) waitForMore(t *testing.T, n int64) {
	t.Helper()
	goal := o.answered.Load() + n
	cmdtest.Eventually(
		t, fmt.Sprintf("%d more calls answered", n),
		func() bool { return t.Failed() || o.answered.Load() >= goal },
	)
}

// owner returns the process that owns a counter.
func (o *once) owner(t *testing.T, key string) (owner *cmdtest.Node) {
	t.Helper()
	var servers []string
	for _, n := range o.nodes {
		servers = append(servers, n.Listen)
	}
	cmdtest.Eventually(t, "the owner of "+key+" is known", func() bool {
		where, err := ops.At(o.cl, servers...).Where(t.Context(), actor.ID{Class: "Counter",
			Key: key})
		if err != nil {
			return false
		}
		i := slices.IndexFunc(o.nodes, func(n *cmdtest.Node) bool {
			return n.Listen == where.Owner.Addr
		})
		if i >= 0 {
			owner = o.nodes[i]
		}
		return i >= 0
	})
	return owner
}

// finish checks that the answers to a counter's calls are the numbers from 1 to its value. Each
// call has an answer.
func (o *once) finish(t *testing.T) {
	t.Helper()
	o.end()
	for counter, values := range o.values {
		final, err := actor.Call[int64](t.Context(), o.cl.Object("Counter", counter), "Get", nil)
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(values)
		for i, v := range values {
			if v != int64(i+1) {
				t.Errorf("%s: of %d keys the answer %d in order is %d", counter, len(values), i+1,
					v)
				break
			}
		}
		if final != int64(len(values)) {
			t.Errorf("%s counts %d after %d keys", counter, final, len(values))
		}
	}
	if o.replayed.Load() == 0 {
		t.Error("no answer was asked for again")
	}
}

func TestCallWithIdempotencyKey(t *testing.T) {
	c := sharedCluster.get(t)
	object := c.unused("Counter")
	for range 2 {
		o := cmdtest.Run(t, "call", object, "Increment", "1", "--idempotency-key", "first",
			"--server", c.server())
		if o.Stdout != "1\n" {
			t.Errorf("printed %q, %q", o.Stdout, o.Stderr)
		}
	}
	call := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(append([]string{"call"}, args...), "--server", c.server())...)
	}
	call(object, "Increment", "2", "--idempotency-key", "first").Want(t, 1,
		"belongs to an earlier call of Increment")
	call(object, "Increment", "2", "--idempotency-key", "").Want(t, 2, "--idempotency-key")
}
