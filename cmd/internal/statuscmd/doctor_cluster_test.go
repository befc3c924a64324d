//go:build slow

package statuscmd

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/nodetest"
)

// narrow is an object for which only few calls may wait.
type narrow struct{}

func (*narrow) Nap(context.Context) error {
	time.Sleep(time.Second)
	return nil
}

// TestDoctorFinds harms a cluster, and asks its nodes what is wrong. Causes that need another
// machine, disk or clock are only in TestEachCauseChangesAMetric.
func TestDoctorFinds(t *testing.T) {
	class := actor.Define("Narrow", func(context.Context, *actor.State) (*narrow, error) {
		return &narrow{}, nil
	},
		actor.MailboxLimit(2))
	for cause, harm := range map[string]func(*testing.T, *nodetest.Cluster){
		"": func(*testing.T, *nodetest.Cluster) {},
		"one-way": func(_ *testing.T, c *nodetest.Cluster) {
			c.Network().CutOneWay(c.Host(1), c.Host(2))
		},
		"node-down":   func(_ *testing.T, c *nodetest.Cluster) { c.Kill(1) },
		"no-majority": func(_ *testing.T, c *nodetest.Cluster) { c.Kill(1); c.Kill(2) },
		"mixed-builds": func(_ *testing.T, c *nodetest.Cluster) {
			c.Update(1, stock.Counter())
		},
		"hot-object": func(t *testing.T, c *nodetest.Cluster) {
			for range 30 {
				go func() {
					_ = c.Client().Object("Narrow", "x").Call(t.Context(), "Nap", nil, nil)
				}()
			}
		},
	} {
		t.Run(cause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nodetest.Start(t, 3, stock.Counter(), class)
				cl := cmdtest.NewAsker(c)
				harm(t, c)
				time.Sleep(10 * time.Second) // until the nodes know
				s, err := shell.StatusFrom(t.Context(), cl.Conn, cl.Servers)
				if err != nil {
					t.Fatal(err)
				}
				var causes []string
				for _, f := range health.Diagnose(examine(t.Context(), cl, &s)).Findings {
					if !f.Note {
						causes = append(causes, f.Cause)
					}
				}
				if cause == "" && len(causes) > 0 || cause != "" &&
					!slices.Contains(causes, cause) {
					t.Errorf("found %q", causes)
				}
			})
		})
	}
}
