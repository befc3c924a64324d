package nodetest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
)

type lodger struct{}

func (lodger) Visit(context.Context) error { return nil }

func (lodger) Stay(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// withLodgers runs a test on three nodes, to all of which the client is connected.
func withLodgers(t *testing.T, test func(*testing.T, *Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, actor.Define("Lodger",
			func(context.Context, *actor.State) (lodger, error) { return lodger{}, nil }))
		c.Settle()
		for i := range 2 * shards {
			ref := c.client.Object("Lodger", fmt.Sprint(i))
			if err := ref.Call(t.Context(), "Visit", nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		test(t, c)
	})
}

// stopTogether stops the first n nodes, the last of them after a delay, and returns their warnings
// from then on.
func (c *Cluster) stopTogether(n int, delay time.Duration) (warnings string) {
	var before []string
	for i, m := range c.members[:n] {
		if i == n-1 {
			time.Sleep(delay)
		}
		before = append(before, m.log.String())
		m.cancel()
	}

	for i, m := range c.members[:n] {
		c.waitEnded(i, m)
		for line := range strings.Lines(m.log.String()) {
			if strings.Contains(line, "level=WARN") && !strings.Contains(before[i], line) {
				warnings += line
			}
		}
	}
	return warnings
}

// prolongStop makes nodes wait for the client to disconnect, for longer than an election takes.
func (c *Cluster) prolongStop(nodes ...int) {
	for _, i := range nodes {
		c.net.Cut(c.outside, c.Host(i))
	}
}

func TestNodesThatStopTogetherEndSoonWithoutWarnings(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, maxDelay, 5 * time.Millisecond, 20 * time.Millisecond} {
		withLodgers(t, func(t *testing.T, c *Cluster) {
			began := time.Now()
			warnings := c.stopTogether(3, delay)
			if took := time.Since(began); warnings != "" || took > 350*time.Millisecond {
				t.Errorf("with a delay of %v, the stop took %v:\n%s", delay, took, warnings)
			}
		})
	}
}

func TestNodeThatEndsFirstIsNotReportedAsFailed(t *testing.T) {
	t.Parallel()
	withLodgers(t, func(t *testing.T, c *Cluster) {
		c.prolongStop(0, 1)
		if warnings := c.stopTogether(3, 0); warnings != "" {
			t.Error(warnings)
		}
	})
}

func TestRunningNodesWarnOfAKilledOwner(t *testing.T) {
	t.Parallel()
	withLodgers(t, func(t *testing.T, c *Cluster) {
		c.Kill(2)
		c.waitFor(time.Minute, "a warning of the failover", func() string {
			if strings.Contains(c.LogOf(0)+c.LogOf(1), "owner stopped answering") {
				return ""
			}
			return "there is none"
		})
	})
}

func TestStoppingNodesWarnOfAKilledOwner(t *testing.T) {
	t.Parallel()
	withLodgers(t, func(t *testing.T, c *Cluster) {
		c.prolongStop(0, 1)
		c.Kill(2)
		if got := c.stopTogether(2, 0); !strings.Contains(got, "owner stopped answering") {
			t.Errorf("the warnings are %q", got)
		}
	})
}

func TestNodesThatStopTogetherWarnOfACanceledEvent(t *testing.T) {
	t.Parallel()
	withLodgers(t, func(t *testing.T, c *Cluster) {
		c.client.Object("Lodger", "a").Start(t.Context(), "Stay", nil)
		time.Sleep(time.Second) // virtual
		if got := c.stopTogether(3, 0); !strings.Contains(got, "1 events still run") {
			t.Errorf("the warnings are %q", got)
		}
	})
}
