package actortest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

type putBack struct{ s *actor.State }

func (p *putBack) When(ctx context.Context) (time.Time, error) { return p.s.Restored(ctx) }

func TestRestoredIsTheLaterOfRestoreAndRewind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last *putBack
		o := New[*putBack](t, actor.Define("C", func(_ context.Context,
			s *actor.State) (*putBack, error) {
			last = &putBack{s}
			return last, nil
		}), "k")
		want := func(at time.Time) {
			t.Helper()
			got, err := actor.Call[time.Time](t.Context(), o, "When", nil)
			if err != nil || !got.Equal(at) {
				t.Errorf("restored at %v, %v; want %v", got, err, at)
			}
		}
		want(time.Time{})
		rewound := time.Now()
		o.w.s.mu.Lock()
		o.w.s.data.apply(shard.Write{Key: shard.MetaKey("C", "k", shard.MetaRestored),
			Value: shard.AppendRestored(nil, rewound)})
		o.w.s.mu.Unlock()
		o.SetRestored(rewound.Add(-time.Hour))
		want(rewound)
		o.SetRestored(rewound.Add(time.Hour))
		want(rewound.Add(time.Hour))
		if _, err := last.When(t.Context()); !errors.Is(err, actor.ErrNotInEvent) {
			t.Errorf("outside of an event: %v", err)
		}
	})
}
