//go:build linux && slow

package nemesis

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// deadly is a class that ends the process in which it runs, as log.Fatal or a panic of a goroutine
// does.
type deadly struct{ s *actor.State }

func deadlyClass() actor.Class {
	return actor.Define("Deadly", func(_ context.Context, s *actor.State) (*deadly, error) {
		return &deadly{s}, nil
	})
}

func (d *deadly) Now(context.Context) error { os.Exit(3); return nil }

func (d *deadly) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return d.Now(ctx) }

// Soon has the alarm end the process.
func (d *deadly) Soon(ctx context.Context) error {
	return d.s.Storage().SetAlarm(ctx, time.Now().Add(300*time.Millisecond))
}

// TestDeadly has an object end the process of its node, by an alarm and by a call that the client
// repeats, with a supervisor that starts nodes again after a second. The object must not take one
// node after the other down: everything else stays served.
func TestDeadly(t *testing.T) {
	needsNemesis(t)
	for _, way := range []struct {
		name string
		call func(ctx context.Context, ref actor.Ref) error
	}{
		{"alarm", func(ctx context.Context, ref actor.Ref) error {
			return ref.Call(ctx, "Soon", nil, nil)
		}},
		{"call", func(ctx context.Context, ref actor.Ref) error {
			return ref.Call(ctx, "Now", nil, nil, actor.Idempotent("once"))
		}},
	} {
		t.Run(way.name, func(t *testing.T) {
			c := newCluster(t, 64)
			c.binary, c.env = os.Args[0], []string{nodeEnv + "=1"}
			c.form(t, 3)
			u := startUser(t, c)
			from := now()
			ctx, cancel := context.WithTimeout(t.Context(), deadlyTime)
			defer cancel()
			called := make(chan error, 1)
			go func() { called <- way.call(ctx, u.cl.Object("Deadly", "d")) }()
			deaths := c.supervise(t, deadlyTime)
			u.fault("process ended by an object", from, nil)
			remark(t, "%d processes ended within %v; the caller was told: %v", deaths, deadlyTime,
				<-called)
			if deaths == 0 || deaths > maxDeaths {
				t.Fatalf("%d processes ended within %v, want 1 to %d", deaths, deadlyTime,
					maxDeaths)
			}
			u.more(2 * counters)
			u.finish()
		})
	}
}

// An object may end two processes. Then its first quarantine outlasts the test.
const (
	deadlyTime = 20 * time.Second
	maxDeaths  = 2
)

// supervise starts nodes again a second after they ended, for a time, and says how many did.
func (c *cluster) supervise(t *testing.T, length time.Duration) (deaths int) {
	t.Helper()
	ended := map[*process]time.Time{}
	for began := time.Now(); time.Since(began) < length; pass(t, 50*time.Millisecond) {
		for _, p := range c.nodes {
			if p.Runs() {
				continue
			}
			if ended[p].IsZero() {
				ended[p] = time.Now()
				deaths++
			} else if time.Since(ended[p]) > time.Second {
				delete(ended, p)
				p.start(t)
			}
		}
	}
	for p := range ended {
		p.start(t)
	}
	return deaths
}
