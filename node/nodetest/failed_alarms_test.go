package nodetest_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// dunner stores nothing but its alarm, which always fails.
type dunner struct {
	s    *actor.State
	runs *atomic.Int32
}

func (d *dunner) Arm(ctx context.Context) error { return d.s.Storage().SetAlarm(ctx, time.Now()) }

func (d *dunner) IsArmed(ctx context.Context) (bool, error) {
	_, ok, err := d.s.Storage().Alarm(ctx)
	return ok, err
}

func (d *dunner) Alarm(context.Context, actor.AlarmInfo) error {
	d.runs.Add(1)
	return errors.New("the bank is down")
}

func TestFailedAlarmStaysSetAsideInEveryCopy(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		class := actor.Define("Dunner", func(_ context.Context, s *actor.State) (*dunner, error) {
			return &dunner{s, &runs}, nil
		})
		check := func(how string, c *nodetest.Cluster) {
			t.Helper()
			isArmed := mustCall[bool](t, c.Client().Object("Dunner", "a"), "IsArmed", nil)
			<-time.After(10 * time.Second)
			h, err := operator(c).Health(t.Context())
			var found []ops.Finding
			for _, f := range h.Findings {
				if !f.Note {
					found = append(found, f)
				}
			}
			if err != nil || isArmed || runs.Load() != 7 || len(found) != 1 ||
				!strings.Contains(found[0].Problem, "Dunner/a failed at") ||
				!strings.HasSuffix(found[0].Problem, "the bank is down") {
				t.Errorf("%s: armed %v, %d runs, %+v, %v", how, isArmed, runs.Load(), found, err)
			}
		}

		backup := bucket.NewMemory()
		c := nodetest.StartSmall(t, backup, class)
		if err := c.Client().Object("Dunner", "a").Call(t.Context(), "Arm", nil, nil); err != nil {
			t.Fatal(err)
		}
		<-time.After(3 * time.Minute)
		c.Kill(0)
		c.Restart(0)
		c.Settle()
		check("restart", c)

		point := mustMoment(t, c)
		if err := operator(c).DropFailedAlarm(t.Context(), "Dunner/a"); err != nil {
			t.Fatal(err)
		}
		mustRewind(t, c, "Dunner", "a", point, "")
		check("rewind", c)

		to := nodetest.StartSmall(t, nil, class)
		for _, existing := range []ops.Existing{ops.Refuse, ops.Refuse, ops.Replace} {
			if n := importText(t, to, exportText(t, c), existing, false); n.Objects != 1 {
				t.Errorf("import: %+v", n)
			}
			check("import", to)
		}

		check("dev --from", c.StartSession(overlay.Config{}, class))
		check("dev --from --alarms", to.StartSession(overlay.Config{Alarms: true}, class))

		mustMoment(t, c)
		cfg := restore.Config{Bucket: backup, Data: "/data", Store: nodetest.StoreOn(vfs.NewMem()),
			Settings: restore.Settings{Shards: 3}}
		if report, err := restore.Run(t.Context(), cfg); err != nil || report.Alarms != 0 {
			t.Fatalf("%+v, %v", report, err)
		}
		check("restore", nodetest.StartRestored(t, cfg, nil, class))
	})
}
