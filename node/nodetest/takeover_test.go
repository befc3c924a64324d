package nodetest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/inmem"
)

// ownedBy returns references to counters that a node owns. Each has been called once.
func ownedBy(t *testing.T, c *nodetest.Cluster, node int) (refs []actor.Ref) {
	for i := range 40 {
		if key := fmt.Sprint(i); c.Owner("Counter", key) == node {
			refs = append(refs, c.Client().Object("Counter", key))
			mustCall[int](t, refs[len(refs)-1], "Increment", 1)
		}
	}
	return refs
}

// TestCallersLearnOfATakeover from the other nodes, before they give the connection up.
func TestCallersLearnOfATakeover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		c.Settle()
		refs := ownedBy(t, c, 0)
		c.Cut(0)
		began := time.Now()
		var calls []*actor.Pending
		for _, r := range refs {
			calls = append(calls, r.Start(t.Context(), "Increment", 1))
		}
		told := 0
		for _, p := range calls {
			e, ok := errors.AsType[*actor.Error](p.Wait(t.Context(), nil))
			if !ok || e.Outcome != actor.MayHaveRun {
				t.Fatalf("got %v", e)
			}
			if strings.Contains(e.Message, "has taken over") {
				told++
			}
		}
		if told < len(refs)/2 {
			t.Errorf("%d of %d calls ended by a takeover, after %v", told, len(refs),
				time.Since(began))
		}
		for _, r := range refs {
			if n := mustCall[int](t, r, "Get", nil); n != 1 {
				t.Errorf("%v has %d", r.ID(), n)
			}
		}
	})
}

// startDistantCall starts a call of Hop/a, whose reply needs 700 ms. That is within the keepalive,
// but long enough for the client to ask the other nodes, which are near. It returns the call and
// the client's machine while the event runs.
func startDistantCall(t *testing.T, c *nodetest.Cluster, owner int) (*actor.Pending, *inmem.Host) {
	t.Helper()
	const oneWay = 350 * time.Millisecond
	host, err := c.Network().Host("10.9.9.9")
	if err != nil {
		t.Fatal(err)
	}
	caller, err := client.Dial(t.Context(), []string{c.Node(owner).Addr()},
		&client.Options{Net: host.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(caller.Close)

	ref := caller.Object("Hop", "a")
	mustCall[int](t, ref, "Ping", nil)
	c.Network().Delay(host, c.Host(owner), oneWay, oneWay)

	call := ref.Start(t.Context(), "Long", 20*time.Millisecond)
	time.Sleep(oneWay + 10*time.Millisecond) // virtual
	return call, host
}

func TestCallersAwaitRepliesAfterAHandover(t *testing.T) {
	t.Parallel()
	for name, handOver := range map[string]func(*nodetest.Cluster, int){
		"move": func(c *nodetest.Cluster, _ int) { c.Move("Hop", "a") },
		"stop": (*nodetest.Cluster).Stop,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nodetest.Start(t, 3, hops())
				c.Settle()
				owner := c.Owner("Hop", "a")
				call, _ := startDistantCall(t, c, owner)

				handOver(c, owner)
				if err := call.Wait(t.Context(), nil); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestKeepaliveEndsTheWaitAfterAHandover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, hops())
		c.Settle()
		owner := c.Owner("Hop", "a")
		call, host := startDistantCall(t, c, owner)
		began := time.Now()

		c.Network().Cut(host, c.Host(owner))
		c.Move("Hop", "a")

		e, ok := errors.AsType[*actor.Error](call.Wait(t.Context(), nil))
		if took := time.Since(began); !ok || e.Outcome != actor.MayHaveRun || took > 2*time.Second {
			t.Errorf("got %v after %v", e, took)
		}
	})
}
