package nodetest_test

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
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// chronicle keeps a list of numbers in its first key and in its last. So many keys lie between
// them that a rewind writes them in different batches.
type chronicle struct {
	s    *actor.State
	torn *atomic.Int64 // counts the events that have seen a state which it never had
}

func chronicles(torn *atomic.Int64) actor.Class {
	return actor.Define("Chronicle", func(_ context.Context, s *actor.State) (*chronicle, error) {
		return &chronicle{s, torn}, nil
	}, actor.Interleaved())
}

func (c *chronicle) Begin(ctx context.Context) error {
	for i := range 4200 {
		if err := c.s.Storage().Put(ctx, fmt.Sprint("m", i), true); err != nil {
			return err
		}
	}
	return c.s.Storage().PutMany(ctx, map[string]any{"a": []int{0}, "z": []int{0}})
}

func (c *chronicle) Read(ctx context.Context) ([]int, error) {
	a, _, errA := actor.Get[[]int](ctx, c.s.Storage(), "a")
	z, _, errZ := actor.Get[[]int](ctx, c.s.Storage(), "z")
	err := errors.Join(errA, errZ)
	if err == nil && (len(a) == 0 || !slices.Equal(a, z)) {
		c.torn.Add(1)
	}
	return a, err
}

// Add waits outside first, so that events are in progress when the object is closed.
func (c *chronicle) Add(ctx context.Context, n int) error {
	if err := c.s.Await(ctx, func(context.Context) error {
		time.Sleep(time.Duration(n%7*n%7) * 10 * time.Millisecond)
		return nil
	}); err != nil {
		return err
	}
	list, err := c.Read(ctx)
	if err != nil {
		return err
	}
	list = append(list, n)
	return c.s.Storage().PutMany(ctx, map[string]any{"a": list, "z": list})
}

// slowLinks makes each batch take long enough for a fault to strike between two of them.
func slowLinks(c *nodetest.Cluster) {
	for i := range c.Len() {
		for j := range i {
			c.Network().Delay(c.Host(i), c.Host(j), 5*time.Millisecond, 10*time.Millisecond)
		}
	}
}

// awaitClosed waits until an object is closed and, if half is set, half written. It gives up when
// done is closed.
func awaitClosed(t *testing.T, c *nodetest.Cluster, class, key string, half bool,
	done <-chan struct{}) bool {
	owner := operatorAt(c, c.Owner(class, key))
	for {
		i, err := owner.Inspect(t.Context(), class+"/"+key)
		if err == nil && i.Closed != nil && (!half || i.Closed.Undo != "") {
			return true
		}
		select {
		case <-done:
			return false
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// pendingRewind is a rewind on a goroutine of its own.
type pendingRewind struct {
	client.Rewound
	err  error
	done chan struct{}
}

func startRewind(ctx context.Context, c *nodetest.Cluster, class, key, at string) *pendingRewind {
	p := &pendingRewind{done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.Rewound, p.err = c.Client().Rewind(ctx, class, key, at, nil)
	}()
	return p
}

func (p *pendingRewind) wait() error {
	<-p.done
	return p.err
}

// addition is one call of Add.
type addition struct {
	n            int
	began, ended time.Time
	err          error
}

// keepAdding calls Add from several goroutines, until the function that it returns is called.
func keepAdding(t *testing.T, c *nodetest.Cluster, next *atomic.Int64) (stop func() []addition) {
	var all []addition
	var mu sync.Mutex
	var wg sync.WaitGroup
	var stopped atomic.Bool
	for range 3 {
		wg.Go(func() {
			for ref := c.Client().Object("Chronicle", "c"); !stopped.Load(); {
				a := addition{n: int(next.Add(1)), began: time.Now()}
				a.err = ref.Call(t.Context(), "Add", a.n, nil)
				a.ended = time.Now()
				mu.Lock()
				all = append(all, a)
				mu.Unlock()
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return func() []addition {
		stopped.Store(true)
		wg.Wait()
		return all
	}
}

// strike does something to the owner of the chronicle, and returns what.
func strike(c *nodetest.Cluster, rng *rand.Rand) string {
	owner := c.Owner("Chronicle", "c")
	away := time.Duration(rng.IntN(2000)) * time.Millisecond
	switch rng.IntN(6) {
	case 0, 1:
		c.Kill(owner)
		time.Sleep(away)
		c.Restart(owner)
		return "kill"
	case 2:
		c.Move("Chronicle", "c")
		return "move"
	case 3:
		c.Stop(owner)
		c.Restart(owner)
		return "stop"
	case 4:
		c.Cut(owner)
		time.Sleep(time.Second + away)
		c.Heal(owner)
		return "cut"
	}
	for i := range c.Len() {
		c.Kill(i)
	}
	c.Restart(0, 1, 2)
	return "kill all"
}

// rewindUnderFaults rewinds a busy object several times, with a fault at a random step of each. It
// returns how the invariant was broken: no event sees a half-rewound object, and the undo has all
// its acknowledged writes.
func rewindUnderFaults(t *testing.T, seed uint64, rounds int) error {
	var torn, next atomic.Int64
	rng := rand.New(rand.NewPCG(seed, 47))
	c, _ := startRewindable(t, 3, chronicles(&torn))
	slowLinks(c)
	read := func(key string) []int {
		return mustCall[[]int](t, c.Client().Object("Chronicle", key), "Read", nil,
			actor.Idempotent(fmt.Sprint(next.Add(1))))
	}
	if err := c.Client().Object("Chronicle", "c").Call(t.Context(), "Begin", nil, nil); err != nil {
		t.Fatal(err)
	}
	for round := range rounds {
		source, moment := read("c"), mustMoment(t, c)
		stop := keepAdding(t, c, &next)
		time.Sleep(200 * time.Millisecond)
		began, p := time.Now(), startRewind(t.Context(), c, "Chronicle", "c", moment)
		step := (int(seed) + round) % 3 // reading, closed, half written
		if step > 0 {
			awaitClosed(t, c, "Chronicle", "c", step == 2, p.done)
		}
		time.Sleep(time.Duration(rng.IntN([]int{30, 100, 40}[step])) * time.Millisecond)
		fault := strike(c, rng)
		err := p.wait()
		ended := time.Now()
		time.Sleep(200 * time.Millisecond)
		calls := stop()
		if err != nil {
			t.Fatalf("round %d, %s at step %d: %v", round, fault, step, err)
		}
		mustRewind(t, c, "Chronicle", "c", p.Undo, "undo")
		err = checkRewind(source, read("undo"), read("c"), calls, began, ended)
		if err := operator(c).Delete(t.Context(),
			ops.DeleteRequest{Object: "Chronicle/undo"}); err != nil {
			t.Fatal(err)
		}
		if n := torn.Load(); n > 0 {
			err = fmt.Errorf("%d events have seen a half-written object", n)
		}
		if err != nil {
			return fmt.Errorf("round %d, %s at step %d: %w", round, fault, step, err)
		}
	}
	return nil
}

// checkRewind checks that a rewind took effect at one instant between began and ended. Each call
// that ran is in the undo if it came before that, and otherwise in the object.
func checkRewind(source, undo, now []int, calls []addition, began, ended time.Time) error {
	for _, list := range [][]int{undo, now} {
		if !slices.Equal(list[:min(len(source), len(list))], source) {
			return fmt.Errorf("%v does not begin with the source, %v", list, source)
		}
	}
	for _, a := range calls {
		before, after := slices.Contains(undo, a.n), slices.Contains(now, a.n)
		e, _ := errors.AsType[*actor.Error](a.err)
		switch {
		case a.err == nil && !before && !after:
			return fmt.Errorf("%d was acknowledged, and is neither in the undo nor there", a.n)
		case before && after, after && a.err == nil && a.ended.Before(began):
			return fmt.Errorf("%d has outlasted the rewind", a.n)
		case before && a.began.After(ended):
			return fmt.Errorf("%d came after the rewind, and is in its undo", a.n)
		case e != nil && e.Outcome == actor.DidNotRun && (before || after):
			return fmt.Errorf("%d did not run (%v), and is stored", a.n, e)
		}
	}
	return nil
}

// TestRewindsUnderFaults takes its seeds from -nodetest.seeds and -nodetest.first.
func TestRewindsUnderFaults(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for i := range uint64(*linearSeeds) {
		virtual(t, func(t *testing.T) {
			seed := *linearFirst + i
			if err := rewindUnderFaults(t, seed, slowtest.Pick(2, 6)); err != nil {
				t.Errorf("-nodetest.first=%d: %v", seed, err)
			}
		})
	}
}
