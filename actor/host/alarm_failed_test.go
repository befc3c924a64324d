package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// wantFailed checks the failed alarms, each as "Class/key: error".
func (w *alarmTest) wantFailed(want ...string) {
	w.t.Helper()
	w.wait()
	all, err := w.h.FailedAlarms()
	var got []string
	for _, class := range all {
		for _, a := range class.First {
			got = append(got, fmt.Sprintf("%v: %s", a.Object, a.Error))
		}
	}
	if err != nil || !slices.Equal(got, want) {
		w.t.Fatalf("failed alarms: %q, %v; want %q", got, err, want)
	}
}

// failAlarm uses up the retries of the alarm of k. The handler fails with the returned text until
// the test empties it.
func (w *alarmTest) failAlarm() *atomic.Value {
	w.t.Helper()
	failure := new(atomic.Value)
	failure.Store("down")
	w.handle(func(context.Context, *probe, actor.AlarmInfo) error {
		if text := failure.Load().(string); text != "" {
			return errors.New(text)
		}
		return nil
	})
	w.set("k", time.Now())
	time.Sleep(time.Hour)
	w.wantRuns(7, time.Time{})
	w.wantFailed("Probe/k: down")
	return failure
}

func TestFailedAlarmIsKeptAndDoesNotFire(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.failAlarm()
		w.restart()
		w.wantFailed("Probe/k: down")
		w.change(Change{Pause: true}, Done)
		w.change(Change{Resume: true}, Done)
		time.Sleep(48 * time.Hour)
		w.wantRuns(0, time.Time{})
		w.wantAlarm("k", time.Time{})
		w.wantFailed("Probe/k: down")
	})
}

func TestFailedAlarmRunsOnceForTheOperator(t *testing.T) {
	for _, run := range []Change{{RunAlarm: true}, {RunFailedAlarm: true}} {
		inAlarms(t, Options{}, func(w *alarmTest) {
			scheduled := time.Now()
			failure := w.failAlarm()
			failure.Store(strings.Repeat("x", 1<<20))
			w.change(run, Done)
			time.Sleep(time.Hour)
			w.wantRuns(1, time.Time{})
			w.wantFailed("Probe/k: " + strings.Repeat("x", 1021) + "…")

			failure.Store("")
			w.change(run, Done)
			time.Sleep(time.Hour)
			info := w.wantRuns(1, time.Time{})[0].info
			if !info.IsRetry || info.RetryCount != 6 || !info.Scheduled.Equal(scheduled) {
				t.Errorf("the handler got %+v", info)
			}
			w.wantFailed()
		})
	}
}

func TestFailedAlarmGoesLikeAnyAlarm(t *testing.T) {
	in := func(method func(*actor.Storage, context.Context) error) func(*alarmTest) {
		call := func(ctx context.Context, st *actor.Storage) error { return method(st, ctx) }
		return func(w *alarmTest) { w.do("k", call).want("") }
	}
	record := string(alarm.RecordKey(actor.ID{Class: "Probe", Key: "k"}))
	for name, end := range map[string]func(*alarmTest){
		"SetAlarm":    func(w *alarmTest) { w.set("k", time.Now()) },
		"DeleteAlarm": in((*actor.Storage).DeleteAlarm),
		"DeleteAll":   in((*actor.Storage).DeleteAll),
		"expiry":      func(w *alarmTest) { w.expireIn("k", time.Second) },
		"delete":      func(w *alarmTest) { w.change(Change{Delete: true}, Done) },
		"drop":        func(w *alarmTest) { w.change(Change{DropFailedAlarm: true}, Done) },
	} {
		t.Run(name, func(t *testing.T) {
			inAlarms(t, Options{}, func(w *alarmTest) {
				w.failAlarm().Store("")
				end(w)
				time.Sleep(time.Hour)
				w.wantFailed()

				w.l.mu.Lock()
				defer w.l.mu.Unlock()
				for k := range w.l.data {
					if shard.IsAlarmKey(k) || k == record {
						t.Errorf("left behind: %s", shard.DescribeKey([]byte(k)))
					}
				}
			})
		})
	}
}

func TestChangesOfFailedAlarmsLeaveANewAlarmAlone(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		w.failAlarm().Store("")
		next := time.Now().Add(time.Hour)
		w.set("k", next)
		w.change(Change{RunFailedAlarm: true}, NoFailedAlarm)
		w.change(Change{DropFailedAlarm: true}, NoFailedAlarm)
		time.Sleep(2 * time.Hour)
		w.wantRuns(1, next)
	})
}

// 0.7.0 reads only records of 23 bytes, with at most 6 failures.
func TestAlarmIsRetriedSlowlyUntilAllMembersAreUpgraded(t *testing.T) {
	var isUpgraded atomic.Bool
	inAlarms(t, Options{IsUpgraded: isUpgraded.Load}, func(w *alarmTest) {
		w.handle(func(context.Context, *probe, actor.AlarmInfo) error { return errors.New("down") })
		orphan := actor.ID{Class: "Plain", Key: "k"}
		w.plant(orphan, time.Now())
		w.restart()
		w.set("k", time.Now())
		time.Sleep(2 * time.Hour)
		w.spaced(w.took(), 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 9)
		w.wantFailed()
		for _, id := range []actor.ID{{Class: "Probe", Key: "k"}, orphan} {
			w.l.mu.Lock()
			raw := w.l.data[string(alarm.RecordKey(id))]
			w.l.mu.Unlock()
			if _, ok := alarm.DecodeRecord(raw); !ok || len(raw) != 23 {
				t.Errorf("%v has the record %x", id, raw)
			}
		}

		isUpgraded.Store(true)
		time.Sleep(time.Hour)
		w.wantRuns(1, time.Time{})
		w.wantFailed("Plain/k: the class has no handler for alarms", "Probe/k: down")
	})
}

func TestCountOfFailedAlarmsIsBoundedAndCached(t *testing.T) {
	inAlarms(t, Options{Shards: func() int { return failedCounted / 100 }}, func(w *alarmTest) {
		w.l.mu.Lock()
		for class, n := range map[string]int{"A": 101, "AB": 2} {
			for i := range n {
				id := actor.ID{Class: class, Key: fmt.Sprint(i)}
				for _, wr := range alarm.NewRecord(1).SetAside(2, "down").Set(id, 0) {
					w.l.data[string(wr.Key)] = wr.Value
				}
			}
		}
		w.l.mu.Unlock()

		for range 2 {
			all, err := w.h.FailedAlarms()
			if err != nil || len(all) != 2 || all[0].Count != 100 || !all[0].Partial ||
				len(all[0].First) != 3 || all[1].Count != 2 || all[1].Partial {
				t.Fatalf("%+v, %v", all, err)
			}
			w.l.mu.Lock()
			w.l.diskError = errors.New("the second count must not read")
			w.l.mu.Unlock()
		}
	})
}
