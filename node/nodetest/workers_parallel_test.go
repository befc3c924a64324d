package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func routedProject(name string, routes ...string) *deploy.Upload {
	return &deploy.Upload{Worker: name, Routes: routes,
		Code: fmt.Appendf(nil, "export default { name: %q }", name)}
}

// beforeSwitch returns a Sender that calls fn before each switch.
func beforeSwitch(c *nodetest.Cluster, fn func()) deploy.Sender {
	return hookedSender{c.Client(), func(name string, _ []byte) error {
		if name == "workers.switch" {
			fn()
		}
		return nil
	}}
}

func TestFortyDeploymentsAtOnceSucceed(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c, ctx := new(nodetest.Workers).Start(t, 1), t.Context()
		// Slow senders are more likely to end each other's announcements.
		slow := beforeSwitch(c, func() { time.Sleep(2 * time.Second) })
		errs := make([]error, 40)
		var wg sync.WaitGroup
		for i := range errs {
			wg.Go(func() {
				name := fmt.Sprint("w", i)
				if i < 25 {
					_, errs[i] = deploy.Deploy(ctx, slow, routedProject(name, name+".test/a*"),
						deploy.Options{})
				} else {
					_, errs[i] = deploy.PutSecret(ctx, slow, "w0", name, "hush", deploy.Options{})
				}
			})
		}
		wg.Wait()
		table, _, err := deploy.List(ctx, c.Client())
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
		defaults := 0
		for _, w := range table.Workers {
			if !slices.Contains(w.Hosts, w.Name+".test/a*") {
				t.Errorf("%s has %q", w.Name, w.Hosts)
			} else if w.IsDefault() {
				defaults++
			}
		}
		got := fmt.Sprint(table.Head.Number, len(table.Workers), len(table.Workers["w0"].Secrets),
			defaults)
		if got != "40 25 15 0" {
			t.Errorf("deployments, Workers, secrets and default Workers: %s", got)
		}
	})
}

func TestOvertakenDeploymentIsCheckedAgain(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c, ctx := new(nodetest.Workers).Start(t, 1), t.Context()
		after := func(u *deploy.Upload) deploy.Sender {
			return beforeSwitch(c, sync.OnceFunc(func() { mustDeploy(t, c, u, 100) }))
		}
		other := roomProject(1, "")
		other.Worker, other.Routes = "other", []string{"other.test"}
		r, err := deploy.Deploy(ctx, after(roomProject(2, "")), other, deploy.Options{})
		if err != nil || r.Classes["Room"] != "other_Room" ||
			fmt.Sprint(r.Hosts) != "[other.test]" {
			t.Fatalf("got %+v, %v", r, err)
		}
		_, err = deploy.Deploy(ctx, after(routedProject("a", "a.test/b*")),
			routedProject("b", "a.test/b*"), deploy.Options{})
		wantRefusal(t, err, "the Worker a has the route a.test/b*")

		mustDeploy(t, c, roomProject(3, ""), 100)
		_, err = deploy.Rollback(ctx, after(routedProject("c", "c.test")), "chat", "",
			deploy.Options{})
		if err != nil {
			t.Fatal(err)
		}
		wantRoom(t, c, "a", 2, 1)
		_, err = deploy.Rollback(ctx, after(roomProject(4, "")), "chat", "", deploy.Options{})
		if !errors.Is(err, plan.ErrChanged) {
			t.Errorf("got %v", err)
		}
		wantRoom(t, c, "a", 4, 2)
	})
}

func TestDeploymentThatIsAlwaysOvertakenGivesUp(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := new(nodetest.Workers).Start(t, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		unlucky := hookedSender{c.Client(), func(name string, _ []byte) error {
			time.Sleep(2 * time.Second)
			if name == "workers.switch" {
				mustDeploy(t, c, routedProject("a"), 100)
			}
			return nil
		}}
		_, err := deploy.PutSecret(ctx, unlucky, "b", "KEY", "hush", deploy.Options{})
		wantRefusal(t, err, "other deployments have kept it waiting for 5m")
	})
}
