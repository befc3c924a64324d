package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

// inLimitedFlows starts the runs 0, 1 and 2, whose step takes 10 s, and lets a second pass.
func inLimitedFlows(t *testing.T, limit int, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		h, err := New([]actor.Class{flow.Define("Probe", 1, func(f *flow.Flow, _ int) error {
			return f.Do("a", taking(10*time.Second), flow.Tries(1))
		}, flow.ConcurrentSteps(limit))}, Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, h: h}
		w.open(1, true)
		defer w.close()
		for i := range 3 {
			w.send(fmt.Sprint(i), "Start", 0)
			w.wait()
		}
		w.pass(time.Second)
		test(w)
		w.pass(time.Minute)
		w.send("2", "Status", nil).want(flow.Status{State: "done", Version: 1})
		if l := &h.classes["Probe"].steps; l.running != 0 || len(l.byObject) != 0 {
			t.Errorf("%d places are held, and %d runs wait", l.running, len(l.byObject))
		}
	})
}

func TestBacklogOfStepsEndsWithAHigherLimit(t *testing.T) {
	for limit, want := range map[int][]Backlog{3: nil, 1: {{Class: "Probe", Kind: KindStep,
		Late: time.Second, Object: actor.ID{Class: "Probe", Key: "1"}, Waiting: 2, Running: 1,
		Limit: 1}}} {
		inLimitedFlows(t, limit, func(w *world) {
			if got := w.h.Backlogs(); !slices.Equal(got, want) {
				t.Errorf("limit %d: %+v", limit, got)
			}
		})
	}
}

func TestWaitingStepsHoldUpNoHandOver(t *testing.T) {
	inLimitedFlows(t, 1, func(w *world) {
		w.h.DrainShard(fakeShard, 0)
		w.pass(9 * time.Second)
		if d, _ := w.h.Drained(fakeShard); !d.Quiet {
			t.Error("the shard is not quiet after the attempt that ran")
		}
		w.l.lose()
		w.open(2, true)
	})
}

func TestWaitingStepKeepsItsTryThroughCrashes(t *testing.T) {
	inLimitedFlows(t, 1, func(w *world) {
		w.l.lose()
		w.wait()
		w.died = true
		w.open(2, true)
	})
}

func TestFailedStepThatWaitsForAPlaceIsNotQuarantined(t *testing.T) {
	inFlows(t, func(f *flow.Flow, _ int) error {
		return f.Do("a", func(context.Context) error { return errors.New("status 500") })
	}, func(w *world) {
		w.send("k", "Start", 0)
		w.pass(100 * time.Millisecond)
		l := &w.h.classes["Probe"].steps
		l.mu.Lock()
		l.running = defaultSteps
		l.mu.Unlock()
		w.died = true
		for deaths := range 8 {
			w.pass(4 * time.Second)
			if len(w.h.Quarantined()) > 0 {
				w.t.Fatalf("quarantined after %d deaths", deaths)
			}
			w.l.lose()
			w.wait()
			w.open(w.l.token+1, true)
		}
	})
}

func TestRunThatWaitsForAPlaceCanBeDeleted(t *testing.T) {
	inLimitedFlows(t, 1, func(w *world) {
		began := time.Now()
		err := w.h.Delete(w.t.Context(), fakeShard, actor.ID{Class: "Probe", Key: "1"})
		if took := time.Since(began); err != nil || took > time.Second {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

func TestClassesTakeTurnsOnProbation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l limiter
		begun := make(chan string, 6)
		for _, class := range "AAAAAB" {
			r := &run{kind: new(alarmEvent), call: new(Call)}
			r.Object.Class = string(class)
			go func() { l.acquire(r, false); begun <- r.Object.Class }()
			synctest.Wait()
		}
		got := ""
		for range 6 {
			got += <-begun
		}
		if got != "AABAAA" {
			t.Errorf("they began as %s", got)
		}
	})
}
