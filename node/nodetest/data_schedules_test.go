package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

func TestImportKeepsIntervalsAndPastRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, accept := courierClass("Courier", 99)
		once := actor.At(time.Now())
		c := nodetest.Start(t, 1, actor.Define("Courier",
			func(ctx context.Context, s *actor.State) (*courier, error) {
				return &courier{s, accept}, errors.Join(s.Schedule(ctx, "once", once, "Hear", 1),
					s.Schedule(ctx, "often", actor.Every(20*time.Second), "Hear", 2))
			}))
		wantLog(t, c, "a", 1)
		text := exportText(t, c)
		for _, e := range []ops.Existing{ops.Replace, ops.Refuse} {
			if n := importText(t, c, text, e, false); n.Failed > 0 || exportText(t, c) != text {
				t.Fatalf("%+v: %s has become %s", n, text, exportText(t, c))
			}
		}
		wantLog(t, c, "a", 1, 2)
	})
}

func TestImportedTimeOfAWrongClockIsPulledIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, _ := courierClass("Courier", 99)
		c := nodetest.Start(t, 1, class)
		importText(t, c, `{"object":"Courier/a","storage":[],"schedules":[{"name":"c",`+
			`"method":"Hear","arg":1,"cron":"every 10s","next":"2020-01-01T00:00:00Z"}]}`,
			ops.Refuse, false)
		time.Sleep(time.Minute)
		wantLog(t, c, "a", 1)
	})
}
