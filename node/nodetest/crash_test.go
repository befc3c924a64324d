package nodetest_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// fuse is an object whose code crashes its process. The test simulates the crash: it kills the
// node.
type fuse struct {
	s    *actor.State
	runs *atomic.Int32
	lit  chan struct{}
	over <-chan struct{} // the test
}

func (f *fuse) Light(ctx context.Context) error {
	return f.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
}

func (f *fuse) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return f.Blow(ctx) }

func (f *fuse) Blow(context.Context) error {
	f.runs.Add(1)
	f.lit <- struct{}{}
	<-f.over
	return nil
}

// One object crashes at most two nodes. Then it is quarantined and listed in the status, and all
// others are served.
func TestObjectThatEndsProcesses(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for name, light := range map[string]func(ctx context.Context, r actor.Ref) error{
		"alarm": func(ctx context.Context, r actor.Ref) error {
			return r.Call(ctx, "Light", nil, nil)
		},
		"call": func(ctx context.Context, r actor.Ref) error {
			return r.Call(ctx, "Blow", nil, nil, actor.Idempotent("1"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T) {
				var runs atomic.Int32
				lit, over := make(chan struct{}, 10), make(chan struct{})
				defer close(over)
				c := nodetest.Start(
					t,
					3,
					tallies(),
					actor.Define(
						"Fuse",
						func(_ context.Context, s *actor.State) (*fuse, error) {
							return &fuse{s, &runs, lit, over}, nil
						},
					),
				)
				bad := c.Client().Object("Fuse", "f")
				called := make(chan error, 1)
				go func() { called <- light(t.Context(), bad) }()
				for range 2 {
					<-lit
					owner := c.Owner("Fuse", "f")
					c.Kill(owner)
					c.Restart(owner)
				}
				if err := <-called; name == "call" && !errors.Is(err, actor.ErrQuarantined) {
					t.Errorf("the call came to %v", err)
				}
				began := time.Now()
				err := bad.Call(t.Context(), "Light", nil, nil)
				if took := time.Since(began); !errors.Is(err, actor.ErrQuarantined) ||
					took > time.Second {
					t.Errorf("%v after %v, want ErrQuarantined at once", err, took)
				}
				if _, err := actor.Call[int64](t.Context(), c.Client().Object("Tally", "t"), "Add",
					int64(1)); err != nil {
					t.Errorf("another object: %v", err)
				}
				b, err := c.Client().Request(t.Context(), c.Node(0).Addr(), "status", nil)
				if err != nil {
					t.Fatal(err)
				}
				s, err := admin.DecodeStatus(b)
				if err != nil {
					t.Fatal(err)
				}
				var named []string
				for _, q := range s.Quarantined {
					if q.Until.After(time.Now()) {
						named = append(named, q.Object)
					}
				}
				if got := strings.Join(named, " "); got != "Fuse/f" {
					t.Errorf("the status names %q", got)
				}
				if n := runs.Load(); n != 2 {
					t.Errorf("it ran %d times, want 2", n)
				}
			})
		})
	}
}
