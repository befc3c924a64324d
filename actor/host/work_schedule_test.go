package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// declareJob gives the class a constructor that declares a schedule, and activates an object.
func (w *world) declareJob(when func() actor.When, method string, arg any) *pendingCall {
	synctest.Wait() // an earlier constructor may have read the hook
	w.hooks.construct = func(ctx context.Context, s *actor.State) error {
		return s.Schedule(ctx, "job", when(), method, arg)
	}
	w.hooks.publish()
	w.open(w.l.token+1, true)
	return w.send("k", "Read", nil)
}

func fixedWhen(w actor.When) func() actor.When { return func() actor.When { return w } }

func TestDeclaredTimeRunsOnceWhateverItsMethodDoes(t *testing.T) {
	for does, want := range map[string]int64{"returns": 1, "refuses": 1, "unschedules": 1,
		"fails": 2, "panics": 2, "continues": 2, "renews": 2} {
		for _, opts := range [][]actor.ClassOption{nil, {actor.Atomic()}, {actor.Interleaved()}} {
			inWorld(t, Options{}, func(t *testing.T, w *world) {
				var runs atomic.Int64
				w.hooks.do["job"] = func(ctx context.Context, p *probe) (_ string, err error) {
					_, err = p.Add(ctx, 1)
					if runs.Add(1) > 1 {
						return "", err
					}
					switch does {
					case "refuses":
						err = actor.Fail("no", "no")
					case "unschedules":
						err = p.s.Unschedule(ctx, "job")
					case "fails":
						err = errors.New("not yet")
					case "panics":
						panic("not yet")
					case "continues":
						later := actor.At(time.Now().Add(time.Hour))
						err = p.s.Schedule(ctx, "job", later, "Do", "job")
					case "renews":
						err = p.s.Schedule(ctx, "job", actor.At(actor.Due(ctx)), "Do", "job")
					}
					return "", err
				}
				when := fixedWhen(actor.At(time.Now().Add(10 * time.Minute)))
				for range 3 {
					w.declareJob(when, "Do", "job")
					time.Sleep(time.Hour)
				}
				if runs.Load() != want {
					t.Errorf("a method that %s ran %d times, want %d", does, runs.Load(), want)
				}
			}, opts...)
		}
	}
}

func TestDeclaredTimeThatDeletesAllLeavesNothing(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.hooks.do["end"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.st.DeleteAll(ctx)
		}
		w.declareJob(fixedWhen(actor.At(time.Now().Add(time.Minute))), "Do", "end")
		time.Sleep(time.Hour)
		if has, err := shard.HasRecords(w.l, "Probe", "k", shard.Listed); has || err != nil {
			t.Errorf("the object has records: %v, %v", has, err)
		}
	})
}

func TestConstructorThatChangesADueCronKeepsItsRun(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.declareJob(func() actor.When {
			return actor.Cron(fmt.Sprintf("0 * 1-%d * *", 2+w.hooks.made.Load()), "")
		}, "Add", 1)
		time.Sleep(3*time.Hour + time.Second)
		w.send("k", "Read", nil).want(int64(3))
	})
}

func TestAdviceOnSchedulesHelps(t *testing.T) {
	cron := func(spec string) func() actor.When { return fixedWhen(actor.Cron(spec, "")) }
	later := func() actor.When { return actor.At(time.Now().Add(time.Hour)) }
	for _, c := range []struct {
		wrong  func() actor.When
		advice string
		right  actor.When
		runs   int64 // in three hours
	}{
		{cron("*/90 * * * *"), "actor.Every", actor.Every(90 * time.Minute), 2},
		{cron("0 */36 * * *"), "actor.Every", actor.Every(36 * time.Hour), 0},
		{cron("*-5 * * * *"), "*/5", actor.Cron("*/5 * * * *", ""), 36},
		{later, "the same time", actor.At(time.Date(2000, 1, 1, 1, 0, 0, 0, time.UTC)), 1},
	} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.declareJob(c.wrong, "Add", 1)
			time.Sleep(time.Hour + time.Second)
			if got := w.h.Notices(); len(got) != 1 || !strings.Contains(got[0], c.advice) {
				t.Errorf("the notices are %q, want one with %q", got, c.advice)
			}
		})
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.declareJob(fixedWhen(c.right), "Add", 1)
			time.Sleep(3*time.Hour + time.Second)
			w.send("k", "Read", nil).want(c.runs)
			if len(w.h.Notices()) > 0 {
				t.Errorf("after the advice %q, the notices are %q", c.advice, w.h.Notices())
			}
		})
	}
}

func TestIntervalsNeedEvery(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		for when, want := range map[actor.When]string{
			actor.Every(0): "at least 1ms", actor.Every(-time.Hour): "at least 1ms",
			actor.Cron("@every 1h", ""): "actor.Every", actor.Cron("every 1h", ""): "actor.Every"} {
			call := w.declareJob(fixedWhen(when), "Add", 1)
			err := call.fails(actor.ErrConstructor, actor.DidNotRun)
			if !strings.Contains(err.Message, want) {
				t.Errorf("got %v, want an error with %q", err, want)
			}
		}
		w.declareJob(fixedWhen(actor.Every(time.Hour)), "Add", 1)
		time.Sleep(2*time.Hour + time.Second)
		w.send("k", "Read", nil).want(int64(2))
	})
}

// storeFarTimes stores what a clock that is a year ahead leaves: a cron, a failed schedule and a
// failed alarm. They add 1, 10 and 100. Two schedules that are not due yet add 1,000.
func storeFarTimes(w *world) {
	now, wrong := nowMilli(), time.Now().AddDate(1, 0, 0).UnixMilli()
	o := work.Stored(w.l, actor.ID{Class: "Probe", Key: "k"})
	store := func(ws []shard.Write, err error) {
		if err != nil {
			w.t.Fatal(err)
		}
		w.l.mu.Lock()
		defer w.l.mu.Unlock()
		for _, x := range ws {
			w.l.data[string(x.Key)] = x.Value
			if x.Delete {
				delete(w.l.data, string(x.Key))
			}
		}
	}
	for adds, s := range map[int]work.Schedule{
		1:    {When: work.When{Spec: "*/10 * * * *"}},
		10:   {When: work.When{At: now}, Failure: retry.Failure{}.After(wrong, "no", 0)},
		1000: {When: work.When{At: wrong}},
		1001: {When: work.When{At: now + time.Hour.Milliseconds()}},
	} {
		arg, _ := actor.Marshal(adds)
		s.Name, s.Method = fmt.Sprint(adds), "Add"
		store(o.SetSchedule(s, arg, wrong))
	}
	rec, _ := alarm.NewRecord(now).AfterFailure(wrong, true, 0)
	store(rec.Set(o.ID, 0), nil)
}

func TestTimesOfAWrongClockArePulledIn(t *testing.T) {
	for _, restart := range []bool{true, false} {
		var far atomic.Bool
		inWorld(t, Options{ClockIsFar: far.Load}, func(t *testing.T, w *world) {
			w.hooks.alarm = func(ctx context.Context, p *probe, _ actor.AlarmInfo) error {
				_, err := p.Add(ctx, 100)
				return err
			}
			w.hooks.publish()
			w.open(2, true)
			w.wait()
			storeFarTimes(w)
			far.Store(true)
			if restart {
				w.open(3, true)
			} else { // virtual time cannot step back
				w.h.reviewer.lead.Add(time.Hour.Milliseconds())
				w.h.withAlarms(func(*alarm.Schedule) {})
			}
			time.Sleep(15 * time.Minute)
			w.send("k", "Read", nil).want(int64(0))
			far.Store(false)
			time.Sleep(20 * time.Minute)
			w.send("k", "Read", nil).want(int64(112))
		})
	}
}
