package host

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// withAutostart runs before, then the autostart of Probe/k with a constructor, and then after.
func withAutostart(t *testing.T, construct func(context.Context, *actor.State) error,
	before, after func(*alarmTest)) {
	shardOf := func(actor.ID) ring.ShardID { return fakeShard }
	inAlarms(t, Options{ShardOf: shardOf, NoAutostart: true}, func(w *alarmTest) {
		before(w)
		w.wait() // until the shard has skipped its own autostart
		w.hooks.construct = construct
		w.h.opts.NoAutostart = false
		w.h.open(fakeShard).autostart()
		time.Sleep(2 * time.Second)
		if _, ok, _ := w.l.Get(shard.StartedKey("Probe", "k")); !ok {
			w.t.Fatal("the object has not started")
		}
		after(w)
	}, actor.Autostart("k"), actor.StateVersion(1, nil))
}

func declareCron(ctx context.Context, s *actor.State) error {
	return s.Schedule(ctx, "cron", actor.Cron("* * * * *", ""), "Read", nil)
}

func writeEveryKind(ctx context.Context, s *actor.State) error {
	st, later := s.Storage(), time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	return errors.Join(declareCron(ctx, s), st.Put(ctx, "default", 1), st.SetAlarm(ctx, later),
		st.SetExpiry(ctx, later), st.SetIndex(ctx, "all", 1, nil),
		hosting.Pages(s).WritePages(ctx, items("page")))
}

func leaveAlone(*alarmTest)   {}
func addToProbe(w *alarmTest) { w.send("k", "Add", int64(5)).want(int64(5)) }

func importsOverAutostart(t *testing.T, before, after func(*alarmTest)) (stored bool) {
	withAutostart(t, writeEveryKind, before, func(w *alarmTest) {
		after(w)
		c := &Content{Items: items("n"), Work: plannedWork("cron")}
		if stored = w.h.Store(w.t.Context(), fakeShard, probeK, c) == nil; stored {
			w.change(Change{Content: c}, Done) // it is equal, so nothing of the autostart is left
			w.change(Change{Content: &Content{Items: items("other")}}, NotEmpty)
		}
	})
	return stored
}

func TestImportReplacesOnlyWhatAutostartWrote(t *testing.T) {
	for name, c := range map[string]struct {
		before, after func(*alarmTest)
		stored        bool
	}{
		"untouched": {leaveAlone, leaveAlone, true},
		"read by the next owner": {leaveAlone, func(w *alarmTest) {
			w.nextOwner()
			w.readNumber()
		}, true},
		"its cron has run": {leaveAlone, func(*alarmTest) { time.Sleep(time.Minute) }, true},
		"written before":   {addToProbe, leaveAlone, false},
		"written since":    {leaveAlone, addToProbe, false},
		"another alarm": {leaveAlone, func(w *alarmTest) { w.set("k", time.Now().Add(time.Hour)) },
			false},
	} {
		if got := importsOverAutostart(t, c.before, c.after); got != c.stored {
			t.Errorf("%s: stored is %t", name, got)
		}
	}
}

func TestImportTakesTheTimeOfACronUnlessItHasRunHere(t *testing.T) {
	for wait, takes := range map[time.Duration]bool{0: true, time.Minute: false} {
		withAutostart(t, declareCron, leaveAlone, func(w *alarmTest) {
			o := work.Stored(w.l, probeK)
			old, _ := o.Schedule("cron")
			old.For -= time.Hour.Milliseconds()
			time.Sleep(wait)
			w.change(Change{Content: &Content{Version: 1, Hold: true,
				Work: work.Contents{Schedules: []work.Planned{{Schedule: *old}}}}}, Done)
			if now, err := o.Schedule("cron"); err != nil || (now.For == old.For) != takes {
				t.Errorf("after %v, the cron is %+v, %v", wait, now, err)
			}
		})
	}
}
