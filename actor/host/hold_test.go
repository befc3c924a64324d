package host

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

const lostWeek = 7 * 24 * time.Hour

// restoreHeld opens the shard as a held restore does, a week later.
func (w *world) restoreHeld() {
	w.wait()
	w.l.lose()
	hold := shard.Hold{Since: nowMilli()}.Write("", "")
	time.Sleep(lostWeek)
	w.l.mu.Lock()
	w.l.data[string(hold.Key)] = hold.Value
	w.l.mu.Unlock()
	w.open(w.l.token+1, true)
	w.l.proves.Store(true)
	w.wait()
}

func (w *world) openHolds() *Holds {
	w.t.Helper()
	hs, err := w.h.OpenHolds(fakeShard)
	if err != nil {
		w.t.Fatal(err)
	}
	return hs
}

func (w *world) resumeScope(scope actor.ID, shift bool) Resumed {
	w.t.Helper()
	done, err := w.openHolds().Resume(w.t.Context(), scope, shift)
	if err != nil || done.More {
		w.t.Fatal(done, err)
	}
	w.wait()
	return done
}

func (w *alarmTest) expireIn(key string, d time.Duration) {
	w.do(key, func(ctx context.Context, st *actor.Storage) error {
		return st.SetExpiry(ctx, time.Now().Add(d))
	}).want("")
}

// countingRef accepts every message.
type countingRef struct {
	actor.Ref
	calls *atomic.Int64
}

func (r countingRef) Call(context.Context, string, any, any, ...actor.CallOption) error {
	r.calls.Add(1)
	return nil
}

func TestHeldWorkRunsOnlyWhenItsScopeIsResumed(t *testing.T) {
	var sent atomic.Int64
	opts := Options{Objects: func(actor.ID) actor.Ref { return countingRef{calls: &sent} }}
	inAlarms(t, opts, func(w *alarmTest) {
		w.handle(nil)
		w.hooks.do["plan"] = func(ctx context.Context, p *probe) (string, error) {
			return "", errors.Join(p.st.DeleteAll(ctx), p.st.SetAlarm(ctx, time.Now()),
				p.s.Schedule(ctx, "job", actor.At(time.Now()), "Add", 1),
				p.s.Send(ctx, probeK, "Add", 1))
		}
		want := func(n uint64) {
			w.t.Helper()
			time.Sleep(time.Hour)
			m := w.h.Metrics()
			if m.AlarmsFired != n || m.SchedulesRun != n || sent.Load() != int64(n) {
				w.t.Fatalf("%d messages and %+v, want %d of each kind", sent.Load(), m, n)
			}
		}
		w.restoreHeld()
		w.send("k", "Do", "plan").want("")
		w.send("other", "Do", "plan").want("")
		want(0)
		w.nextOwner()
		w.resumeScope(actor.ID{Class: "Plain"}, false)
		want(0)
		_, _, reads := w.l.count()
		want(0)
		if _, _, now := w.l.count(); now != reads || len(w.h.Failing(0)) > 0 {
			w.t.Errorf("held work costs %d reads, or fails: %v", now-reads, w.h.Failing(0))
		}
		w.resumeScope(probeK, false)
		want(1)
		due, err := stored.CountDue(w.l, actor.ID{}, nowMilli(), true)
		if err != nil || *due["Probe"] != (stored.Due{Objects: 1, Alarms: 1, Schedules: 1,
			Messages: 1, Since: w.openHolds().Summarize().Since}) {
			w.t.Errorf("%+v, %v", due["Probe"], err)
		}
		w.nextOwner()
		w.send("k", "Do", "plan").want("")
		want(2)
		w.resumeScope(actor.ID{Class: "Probe"}, false)
		want(3)
		if got := fmt.Sprint(w.openHolds().Summarize().Resumed); got != "[Plain Probe]" {
			w.t.Errorf("resumed classes: %s", got)
		}
		w.resumeScope(actor.ID{}, false)
		w.nextOwner()
		if w.openHolds().t.used.Load() || w.resumeScope(actor.ID{}, true).Ended {
			w.t.Error("records of holds are left")
		}
	})
}

func TestResumeFindsMoreAlarmsThanTheSchedulerKeeps(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.handle(nil)
		w.wait()
		n := alarm.DefaultLimits.Window + 10
		for i := range n {
			w.plant(actor.ID{Class: "Probe", Key: fmt.Sprint(i)}, time.Now().Add(time.Hour))
		}
		w.restoreHeld()
		early := len(w.took())
		w.resumeScope(actor.ID{}, false)
		if got := len(w.took()); early != 0 || got != n {
			w.t.Errorf("%d alarms under the hold and %d after it, want 0 and %d", early, got, n)
		}
	})
}

// checkShiftOfExpiries loses the owner after some batches of a first Resume.
func checkShiftOfExpiries(t *testing.T, landed int) (err error) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.expireIn("k", time.Hour)
		w.expireIn("renewed", time.Minute)
		w.restoreHeld()
		w.expireIn("renewed", time.Hour)
		w.expireIn("new", time.Hour)
		time.Sleep(2 * time.Hour)
		w.readNumber()
		if ids, _, _ := stored.Objects(w.l, stored.Query{Limit: 9}); len(ids) != 3 {
			err = fmt.Errorf("listed under the hold: %v", ids)
			return
		}
		w.byHand()
		hs := w.openHolds()
		go func() { _, _ = hs.Resume(w.t.Context(), actor.ID{}, true) }() // its owner is lost
		w.wait()
		w.l.land(landed)
		w.nextOwner()
		w.resumeScope(actor.ID{}, true)
		w.resumeScope(actor.ID{}, true)
		for _, key := range []string{"k", "renewed", "new"} {
			at, _ := work.Stored(w.l, actor.ID{Class: "Probe", Key: key}).Expiry()
			if left := time.Until(time.UnixMilli(at)); left != time.Hour {
				err = fmt.Errorf("%s expires in %v, want an hour", key, left)
			}
		}
		time.Sleep(time.Hour + time.Second)
		if err == nil && w.h.Metrics().Expired != 3 {
			err = errors.New("the shifted expiries do not fall due")
		}
	})
	return err
}

func TestExpiriesShiftOnceByTheTimeThatTheyHaveLost(t *testing.T) {
	for landed := range 4 {
		if err := checkShiftOfExpiries(t, landed); err != nil {
			t.Errorf("after %d batches: %v", landed, err)
		}
	}
}

func TestResumeWithoutShiftLetsObjectsExpire(t *testing.T) {
	for _, scope := range []actor.ID{{}, {Class: "Probe"}, probeK} {
		inAlarms(t, Options{}, func(w *alarmTest) {
			w.send("k", "Add", int64(5)).want(int64(5))
			w.expireIn("k", time.Hour)
			w.restoreHeld()
			w.send("k", "Read", nil).want(int64(5))
			w.resumeScope(scope, false)
			if w.h.Metrics().Expired != 1 {
				w.t.Errorf("nothing has expired after resuming %q", scope)
			}
		})
	}
}

func TestReceiptsWaitForHeldSenders(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		wantAfter := func(d time.Duration, want bool) {
			w.t.Helper()
			time.Sleep(d)
			if has, err := stored.UsesMessages(w.l, probeK); has != want || err != nil {
				w.t.Errorf("has receipts: %t, %v", has, err)
			}
		}
		w.deliverOne(1)
		w.expireSoon()
		w.restoreHeld()
		w.resumeScope(actor.ID{Class: "Probe"}, false)
		wantAfter(time.Hour, true)
		w.resumeScope(actor.ID{}, false)
		wantAfter(sweepAfter-time.Second, true)
		wantAfter(time.Minute, false)
	})
}

func TestAutostartWaitsForTheEndOfAHold(t *testing.T) {
	inAlarms(t, Options{ShardOf: placeInFake}, func(w *alarmTest) {
		w.wait()
		w.l.mu.Lock()
		clear(w.l.data)
		w.l.mu.Unlock()
		w.restoreHeld()
		time.Sleep(time.Minute)
		held := w.hooks.made.Load()
		w.resumeScope(actor.ID{}, false)
		time.Sleep(time.Minute)
		if held != 1 || w.hooks.made.Load() != 2 {
			w.t.Errorf("%d and then %d activations, want 1 and 2", held, w.hooks.made.Load())
		}
	}, actor.Autostart("k"))
}

func placeInFake(actor.ID) ring.ShardID { return fakeShard }

func TestHoldOfAnImportOutlastsItsPause(t *testing.T) {
	for _, ends := range []bool{true, false} {
		inAlarms(t, Options{}, func(w *alarmTest) {
			w.handle(nil)
			c := Change{HoldSince: nowMilli(), Content: &Content{Hold: true,
				Alarm: new(alarm.NewRecord(nowMilli())), Work: work.Contents{Expiry: nowMilli() + 9}}}
			w.change(c, Done)
			w.change(Change{Delete: true}, Done)
			if w.openHolds().Covers(actor.ID{}) {
				w.t.Error("a deleted object is held")
			}
			w.change(c, Done)
			if ends {
				w.change(Change{Resume: true}, Done)
			}
			time.Sleep(time.Hour)
			if sum := w.openHolds().Summarize(); sum.Objects != 1 || len(w.took()) > 0 {
				w.t.Errorf("the object is not held: %+v", sum)
			}
			done := w.resumeScope(actor.ID{}, true)
			time.Sleep(time.Second)
			if m := w.h.Metrics(); done.Expiries != 1 || m.AlarmsFired != 1 || m.Expired != 1 {
				w.t.Errorf("%+v, %+v", done, m)
			}
		})
	}
}

func TestShiftGivesAWaitItsLostTimeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := New([]actor.Class{flow.Define("Probe", 1, func(f *flow.Flow, _ int) error {
			return f.Wait("packed", time.Hour, nil)
		})}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, h: h}
		w.open(1, true)
		defer w.close()
		keys := []string{"signaled", "waits", "unshifted", "new"}
		wantAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			var got []string
			for _, key := range keys {
				var status flow.Status
				if p := w.send(key, "Status", nil); p.answered() {
					_ = actor.Unmarshal(p.result.Value, &status) // an empty state fails the test
				}
				got = append(got, status.State)
			}
			if fmt.Sprint(got) != want {
				t.Errorf("%v are %v, want %s", keys, got, want)
			}
		}
		for _, key := range keys[:3] {
			w.send(key, "Start", 0)
		}
		w.restoreHeld()
		w.send("new", "Start", 0)
		w.send("signaled", "TrySignal", flow.Event{Name: "packed"}).want(true)
		wantAfter(2*time.Hour, "[running running running running]")
		w.send("waits", "TrySignal", flow.Event{Name: "other"}).want(true) // loads its steps
		w.resumeScope(actor.ID{Class: "Probe", Key: "unshifted"}, false)
		if done := w.resumeScope(actor.ID{}, true); done.Waits != 2 {
			t.Errorf("%+v", done)
		}
		wantAfter(time.Hour-time.Second, "[done running failed running]")
		wantAfter(2*time.Second, "[done failed failed failed]")
		if got := h.CountRuns()["Probe"]; got != (RunCounts{Started: 4, Done: 1, Failed: 3}) {
			t.Errorf("%+v", got)
		}
	})
}
