package nodetest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

func TestStartingNodeListsTheClassesOfWorkers(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{Classes: []actor.Class{stock.Counter()}}).Start(t, 3)
		mustDeploy(t, c, roomProject(1, strings.Repeat("/", 1<<19)), 100)
		owner := c.Owner(deploy.TableID.Class, deploy.TableID.Key)
		starting, third := (owner+1)%3, (owner+2)%3
		wantClass := func(class string) {
			t.Helper()
			got, err := ops.At(c.Client(), c.Node(starting).Addr()).ListClasses(t.Context())
			if err != nil || !slices.Contains(got, class) {
				t.Fatalf("got the classes %q, %v; want %s among them", got, err, class)
			}
		}

		for i := range 3 {
			c.LimitLinks(i, 1<<20) // so the code takes half a second to arrive
		}
		c.Stop(starting)
		c.Restart(starting)
		wantClass("Room")

		// A node that cannot read the deployments still lists its own classes.
		c.Stop(starting)
		c.Restart(starting)
		c.Kill(owner)
		c.Kill(third)
		wantClass("Counter")
	})
}
