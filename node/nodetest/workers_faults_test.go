package nodetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// An object runs version 1, then 2 from the table that gives it that, and then 1 again from the
// rollback on. Any other order is an older table after a newer one.
func TestSplitAndRollbackUnderLoad(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		const rooms = 12
		c := new(nodetest.Workers).Start(t, 3)
		mustDeploy(t, c, roomProject(1, ""), 100)
		var stop atomic.Bool
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop.Store(true)
		var runs [rooms]atomic.Int64
		for i := range rooms {
			wg.Go(func() {
				seen := "1"
				for count := 1; !stop.Load(); count++ {
					got, err := actor.Call[roomState](t.Context(), c.Client().Object("Room",
						fmt.Sprint(i)),
						"add", nil)
					if v := fmt.Sprint(got.Version); !strings.HasSuffix(seen, v) {
						seen += v
					}
					if err != nil || got.Count != count || !strings.HasPrefix("121", seen) {
						t.Errorf("room %d, call %d: %+v, %v, versions %s", i, count, got, err, seen)
						return
					}
					runs[i].Store(int64(got.Version))
					time.Sleep(20 * time.Millisecond)
				}
			})
		}
		want := func(percent int) {
			t.Helper()
			time.Sleep(300 * time.Millisecond)
			for i := range rooms {
				if got := runs[i].Load(); (got == 2) != (plan.Bucket("Room",
					fmt.Sprint(i)) < percent) {
					t.Errorf("at %d %%, room %d runs version %d", percent, i, got)
				}
			}
		}
		for _, percent := range []int{0, 25, 100} {
			began := time.Now()
			if r := mustDeploy(t, c, roomProject(2, ""), percent); len(r.Without) > 0 ||
				time.Since(began) > time.Second {
				t.Errorf("after %v: %+v", time.Since(began), r)
			}
			c.Move("Room", "0")
			want(percent)
		}
		if _, err := deploy.Rollback(t.Context(), c.Client(), "chat", "",
			deploy.Options{}); err != nil {
			t.Fatal(err)
		}
		want(0)
	})
}

func TestDeploymentsOutliveNodes(t *testing.T) {
	slowtest.Only(t)
	for _, lease := range []string{node.LeaseClock, node.LeaseQuorum} {
		virtual(t, func(t *testing.T) {
			c := (&nodetest.Workers{Lease: lease}).Start(t, 3)
			count := 0
			all := func(version int) {
				t.Helper()
				count++
				for i := range 12 {
					reachRoom(t, c, fmt.Sprint(i))
					wantRoom(t, c, fmt.Sprint(i), version, count)
				}
			}
			mustDeploy(t, c, roomProject(1, ""), 100)
			all(1)
			dead := c.Owner(deploy.TableID.Class, deploy.TableID.Key)
			id := c.Node(dead).ID().String()
			c.Kill(dead)
			began := time.Now()
			r := mustDeploy(t, c, roomProject(2, ""), 100)
			t.Logf("with a dead node: %v", time.Since(began))
			if len(r.Without) != 1 ||
				!strings.Contains(r.Without[0], id) {
				t.Errorf("got %+v", r)
			}
			all(2)
			c.Restart(dead)
			c.Settle()
			all(2)
			for i := range 3 {
				c.Kill(i)
			}
			c.Restart(0, 1, 2)
			all(2)
			c.Add()
			c.Settle()
			all(2)
			if r, err := deploy.Rollback(t.Context(), c.Client(), "chat", "",
				deploy.Options{}); err != nil ||
				len(r.Without) > 0 {
				t.Fatalf("%+v, %v", r, err)
			}
			all(1)
		})
	}
}

// reachRoom lets the client find out that a connection is dead. The call that does so may have run.
func reachRoom(t *testing.T, c *nodetest.Cluster, key string) {
	t.Helper()
	err := c.Client().Object("Room", key).Call(t.Context(), "id", nil, nil)
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome != actor.MayHaveRun {
		t.Fatal(err)
	}
}

// hookedSender runs a function before each request.
type hookedSender struct {
	deploy.Sender
	before func(name string, body []byte) error
}

func (h hookedSender) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	if err := h.before(name, body); err != nil {
		return nil, err
	}
	return h.Sender.Request(ctx, to, name, body)
}

func TestLaterOfTwoDeploymentsOfAWorkerFails(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := new(nodetest.Workers).Start(t, 1)
		slow := hookedSender{c.Client(), func(name string, _ []byte) error {
			if name == "workers.switch" {
				mustDeploy(t, c, roomProject(2, ""), 100)
			}
			return nil
		}}
		_, err := deploy.Deploy(t.Context(), slow, roomProject(1, ""), deploy.Options{})
		wantRefusal(t, err, "another deployment came first")
		wantRoom(t, c, "a", 2, 1)
	})
}

func TestOnlyTheOwnerHearsOfADeploymentAndDies(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		if got := versionAfterLoneOwner(t); got != 2 {
			t.Errorf("the object has gone back to version %d", got)
		}
	})
}

// The caller may be a process that has switched.
func TestOwnerThatHasNotSwitchedServesANewClass(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c, deaf := startDeaf(t, 1)
		mustDeploy(t, c, roomProject(1, ""), 100)
		wantRoom(t, c, "a", 1, 1)
		u := roomProject(1, "export class Hall extends DurableObject { hi() {} }")
		u.Exports.Classes = append(u.Exports.Classes, "Hall")
		u.Migrations = append(u.Migrations, plan.Migration{Tag: "v2", New: []string{"Hall"}})
		_, err := deploy.Deploy(t.Context(), hookedSender{c.Client(), func(name string,
			_ []byte) error {
			if name == "workers.switch" {
				deaf[0].Store(true)
				time.Sleep(time.Second) // a request may be on its way
			}
			return nil
		}}, u, deploy.Options{})
		key, ring := 0, wiring.Of(c.Node(0)).Ring()
		for ring.ShardOf("Hall", fmt.Sprint(key)) != ring.ShardOf("Room", "a") {
			key++ // under this shard's token, the table has been read already
		}
		if err == nil {
			err = c.Client().Object("Hall", fmt.Sprint(key)).Call(t.Context(), "hi", nil, nil)
		}
		if err != nil {
			t.Error(err)
		}
	})
}

// startDeaf starts nodes that can be kept from hearing of deployments, unless they insist.
func startDeaf(t *testing.T, n int) (*nodetest.Cluster, []atomic.Bool) {
	w := &nodetest.Workers{Sources: map[string]*deploy.Follower{}}
	c, deaf := w.Start(t, n), make([]atomic.Bool, n)
	for i := range n {
		go w.Sources[c.Node(i).Addr()].Run(t.Context(), hookedSender{c.Client(),
			func(name string, body []byte) error {
				if name == "workers.table" && !bytes.Contains(body, []byte("fresh")) &&
					deaf[i].Load() {
					return errors.New("the request is lost")
				}
				return nil
			}})
	}
	time.Sleep(time.Second) // until all have reported
	return c, deaf
}

// versionAfterLoneOwner returns the version of an object whose last owner ran version 2, and was
// the only node that knew of it.
func versionAfterLoneOwner(t *testing.T) int {
	c, deaf := startDeaf(t, 3)
	c.Settle()
	mustDeploy(t, c, roomProject(1, ""), 100)
	wantRoom(t, c, "a", 1, 1)
	owner := c.Owner("Room", "a")
	for i := range deaf {
		deaf[i].Store(i != owner)
	}
	mustDeploy(t, c, roomProject(2, ""), 100)
	wantRoom(t, c, "a", 2, 2)
	c.Kill(owner)
	reachRoom(t, c, "a")
	return inRoom[roomState](t, c, "a", "add", nil).Version
}
