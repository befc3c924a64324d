package actortest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

type jammed struct{ s *actor.State }

func (j *jammed) Arm(ctx context.Context) error {
	return j.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
}

func (*jammed) Alarm(context.Context, actor.AlarmInfo) error { return errors.New("jammed") }

func TestFailedAlarmIsNotTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := actortest.New[*jammed](t, actor.Define("Jammed",
			func(_ context.Context, s *actor.State) (*jammed, error) { return &jammed{s}, nil }), "a")
		for range 2 {
			if err := o.Call(t.Context(), "Arm", nil, nil); err != nil {
				t.Fatal(err)
			}
			for range 7 {
				if failure, ok := o.FailedAlarm(); ok {
					t.Fatalf("set aside before its last retry: %s", failure)
				}
				o.FireAlarm()
			}

			failure, _ := o.FailedAlarm()
			if at, ok := o.NextAlarm(); ok || failure != "jammed" {
				t.Errorf("next alarm %v, %v; failure %q", at, ok, failure)
			}
		}
	})
}
