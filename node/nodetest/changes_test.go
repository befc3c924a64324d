package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// senderFunc is an ops.Sender.
type senderFunc func(ctx context.Context, to, name string, body []byte) ([]byte, error)

func (f senderFunc) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	return f(ctx, to, name, body)
}

// addresses returns those of all nodes, which must be running.
func addresses(c *nodetest.Cluster) (all []string) {
	for i := range c.Len() {
		all = append(all, c.Node(i).Addr())
	}
	return all
}

func operator(c *nodetest.Cluster) *ops.Client {
	return ops.New(c.Client(), addresses(c), 30*time.Second)
}

func mustCall[T any](t *testing.T, ref actor.Ref, method string, arg any,
	opts ...actor.CallOption) T {
	t.Helper()
	v, err := actor.Call[T](t.Context(), ref, method, arg, opts...)
	if err != nil {
		t.Fatalf("%v %s: %v", ref.ID(), method, err)
	}
	return v
}

// askPastSilentNode sends a request without a ticket, as a script may: to the first
// node, and after three seconds without an answer to the second. The first node stays cut off.
func askPastSilentNode(t *testing.T, c *nodetest.Cluster, first, second int, name string,
	body []byte) {
	t.Helper()
	if _, err := c.Client().Request(t.Context(), c.Node(first).Addr(), "classes", nil); err != nil {
		t.Fatal(err) // this request has opened the connection
	}
	c.Cut(first)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := c.Client().Request(ctx, c.Node(first).Addr(), name, body); err == nil {
		t.Fatal("a node that is cut off has answered")
	}
	if _, err := c.Client().Request(t.Context(), c.Node(second).Addr(), name, body); err != nil {
		t.Fatal(err)
	}
}

// TestLateRequestChangesNothing: when a command has reported success, none of its attempts may run
// any more. The connection to the silent node is one for requests, or one that calls keep open.
func TestLateRequestChangesNothing(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, name := range []string{"delete", "import"} {
		for _, calls := range []int{0, 30} {
			synctest.Test(t, func(t *testing.T) { lateRequest(t, name, calls) })
		}
	}
}

func lateRequest(t *testing.T, name string, calls int) {
	c := nodetest.Start(t, 3, actor.Define("Journal", newJournal), stock.Counter())
	c.Settle()
	for i := range calls {
		mustCall[int](t, c.Client().Object("Counter", fmt.Sprint(i)), "Increment", 1)
	}
	book, owner := c.Client().Object("Journal", "j"), c.Owner("Journal", "j")
	silent, want := (owner+1)%3, 1
	mustCall[int](t, book, "Add", 10)
	if name == "delete" {
		askPastSilentNode(t, c, silent, owner, "delete", []byte(`{"object":"Journal/j"}`))
	} else {
		lines := exportAll(t, operator(c), ops.ExportOptions{Class: "Journal"})
		if err := operator(c).Delete(t.Context(),
			ops.DeleteRequest{Object: "Journal/j"}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Client().Request(t.Context(), c.Node(owner).Addr(), "import",
			lines[0].JSON); err != nil {
			t.Fatal(err)
		}
		askPastSilentNode(t, c, silent, owner, "import", lines[1].JSON)
		want++
	}
	mustCall[int](t, book, "Add", 10)
	c.Heal(silent)
	time.Sleep(5 * time.Second)
	if n := mustCall[int](t, book, "Check", nil); n != want {
		t.Errorf("after a late %s the database has %d rows, want %d", name, n, want)
	}
}

// TestLostResponseIsNoSecondDeletion loses the response of a deletion. The object is written and
// gets another owner before the sender tries again.
func TestLostResponseIsNoSecondDeletion(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		c.Settle()
		counter := c.Client().Object("Counter", "c")
		for _, lost := range []int{1, 1000} {
			changes := 0
			err := ops.New(senderFunc(func(ctx context.Context, to, name string,
				body []byte) ([]byte, error) {
				b, err := c.Client().Request(ctx, to, name, body)
				if name != "change" {
					return b, err
				}
				if changes++; changes == 1 {
					mustCall[int](t, counter, "Increment", 5)
					c.Move("Counter", "c")
				}
				if changes <= lost {
					return nil, errors.New("lost")
				}
				return b, err
			}), addresses(c), 20*time.Second).Delete(t.Context(),
				ops.DeleteRequest{Object: "Counter/c"})
			if lost == 1 && err != nil || lost > 1 && !errors.Is(err, ops.ErrMayHaveRun) {
				t.Errorf("with %d lost responses: %v", lost, err)
			}
			if n := mustCall[int](t, counter, "Get", nil); n != 5 {
				t.Errorf("the write after the deletion is gone: %d", n)
			}
		}
	})
}

// step is an operation on a counter, and how it has ended.
type step struct {
	key     string
	what    string // add, delete, import or replace
	value   int    // the sum after add; what import and replace store
	refused bool   // import: the counter had another value
	unsure  bool   // it may have run
}

// stepModel is a counter in which 0 means that nothing is stored.
var stepModel = porcupine.NondeterministicModel{
	Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, op := range all {
			byKey[op.Input.(step).key] = append(byKey[op.Input.(step).key], op)
		}
		return slices.Collect(maps.Values(byKey))
	},
	Init: func() []any { return []any{0} },
	Step: func(state, input, _ any) (next []any) {
		n, s := state.(int), input.(step)
		if s.unsure {
			next = []any{n}
		}
		switch {
		case s.what == "add" && (s.unsure || s.value == n+1):
			next = append(next, n+1)
		case s.what == "delete":
			next = append(next, 0)
		case s.what == "replace", s.what == "import" && !s.refused && n == 0:
			next = append(next, s.value)
		case s.what == "import" && s.refused && n != 0:
			next = append(next, n)
		}
		return next
	},
}

// unreliable sends requests late, twice or never, and loses responses. Late ones do not end with
// their sender.
func unreliable(t *testing.T, to ops.Sender, rng *rand.Rand, late *sync.WaitGroup) ops.Sender {
	return senderFunc(func(ctx context.Context, addr, name string, body []byte) ([]byte, error) {
		fault, delay := rng.IntN(10), time.Duration(rng.IntN(4000))*time.Millisecond
		if fault < 3 {
			late.Go(func() {
				time.Sleep(delay)
				_, _ = to.Request(t.Context(), addr, name, body) // nobody waits
			})
		}
		if fault == 0 {
			return nil, errors.New("held up")
		}
		b, err := to.Request(ctx, addr, name, body)
		if fault == 1 || fault == 3 {
			time.Sleep(delay / 8)
			return nil, errors.New("lost")
		}
		return b, err
	})
}

// TestChangesAreLinearizable mixes calls with deletions and imports that are delayed and repeated,
// while shards move and nodes fail. A change that may have run must have done so before its sender
// gave up.
func TestChangesAreLinearizable(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for seed := range uint64(slowtest.Pick(1, 8)) {
		synctest.Test(t, func(t *testing.T) {
			history := changeHistory(t, seed)
			done := map[string]int{}
			for _, op := range history {
				if s := op.Input.(step); !s.unsure && !s.refused {
					done[s.what]++
				}
			}
			t.Logf("seed %d: %d operations; certain effects: %v", seed, len(history), done)
			if len(done) != 4 {
				t.Errorf("seed %d: too little has succeeded: %v", seed, done)
			}
			if !porcupine.CheckOperations(stepModel.ToModel(), history) {
				t.Errorf("seed %d: the history of %d operations is not linearizable", seed,
					len(history))
			}
		})
	}
}

func changeHistory(t *testing.T, seed uint64) (history []porcupine.Operation) {
	c := nodetest.Start(t, 3, actor.Define("Cell", newCell))
	c.Settle()
	var mu sync.Mutex
	var running, late sync.WaitGroup
	var over atomic.Bool
	began, servers := time.Now(), addresses(c)
	for worker := range 8 {
		rng := rand.New(rand.NewPCG(seed, uint64(worker)))
		sender := unreliable(t, c.Client(), rng, &late)
		running.Go(func() {
			for i := 1; !over.Load(); i++ {
				time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond)
				s := step{key: fmt.Sprint(rng.IntN(3)), what: "add", value: (i*8 + worker) * 1000}
				if worker >= 4 {
					s.what = []string{"delete", "import", "replace"}[rng.IntN(3)]
				}
				call := time.Since(began)
				timeout := time.Duration(1+rng.IntN(5)) * time.Second
				if s.run(t, c.Client().Object("Cell", s.key), ops.New(sender, servers, timeout)) {
					op := porcupine.Operation{Input: s, Call: int64(call),
						Return: int64(time.Since(began))}
					mu.Lock()
					history = append(history, op)
					mu.Unlock()
				}
			}
		})
	}
	rng := rand.New(rand.NewPCG(seed, 100))
	for round := range slowtest.Pick(3, 9) {
		time.Sleep(5 * time.Second)
		key := fmt.Sprint(rng.IntN(3))
		owner := c.Owner("Cell", key)
		switch round % 3 {
		case 0:
			c.Move("Cell", key)
		case 1:
			c.Kill(owner)
			time.Sleep(2 * time.Second)
			c.Restart(owner)
		case 2:
			c.Cut(owner)
			time.Sleep(4 * time.Second)
			c.Heal(owner)
		}
	}
	over.Store(true)
	running.Wait()
	late.Wait()
	return history
}

// run makes the step, and notes its result. It returns false if the step has not taken effect and
// tells nothing.
func (s *step) run(t *testing.T, cell actor.Ref, o *ops.Client) bool {
	var err error
	if s.what == "add" {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		s.value, err = actor.Call[int](ctx, cell, "Next", nil)
		e, failed := errors.AsType[*actor.Error](err)
		s.unsure = failed && e.Outcome != actor.DidNotRun
		return err == nil || s.unsure
	}
	q := ops.ChangeRequest{Object: cell.ID().String(), Delete: s.what != "import"}
	if s.what != "delete" {
		q.Line = fmt.Appendf(nil, `{"object":%q,"storage":[{"key":"v","value":%d}]}`,
			q.Object, s.value)
	}
	err = o.Change(t.Context(), q)
	s.refused, s.unsure = errors.Is(err, ops.ErrNotEmpty), errors.Is(err, ops.ErrMayHaveRun)
	return err == nil || s.refused || s.unsure
}

// Next adds one, and stores nothing but the sum.
func (c *cell) Next(ctx context.Context) (int, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return 0, err
	}
	return v + 1, c.st.Put(ctx, "v", v+1)
}

// TestMissingLeaderMayPass: leave gave up if the last node that was asked did not answer.
func TestMissingLeaderMayPass(t *testing.T) {
	slowtest.Only(t)
	for alone := range 3 {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.Start(t, 3)
			c.Cut((alone + 1) % 3)
			c.Cut((alone + 2) % 3)
			time.Sleep(time.Second)
			err := ops.At(c.Client(), c.Node(alone).Addr()).
				Remove(t.Context(), c.Node((alone+1)%3).ID().String())
			if err == nil || !ops.Passes(err) {
				t.Errorf("at node %d: %v", alone, err)
			}
		})
	}
}
