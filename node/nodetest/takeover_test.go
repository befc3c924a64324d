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
