package host

import (
	"cmp"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/host/work"
)

// inSlowRun starts Probe/k, whose steps a, b and nap take a second, a second and an hour.
func inSlowRun(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		class := flow.Define("Probe", 1, func(f *flow.Flow, _ int) error {
			return cmp.Or(f.Do("a", taking(time.Second)), f.Do("b", taking(time.Second)),
				f.Sleep("nap", time.Hour))
		})
		h, err := New([]actor.Class{class}, Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, h: h}
		w.open(1, true)
		w.wait()
		defer w.close()
		w.send("k", "Start", 0)
		test(w)
	})
}

// wantSteps checks the step of Probe/k that Find shows, and that of its stored entry.
func (w *world) wantSteps(found, stored string) {
	w.t.Helper()
	q, _ := index.NewRequest(actor.Query{Class: "Probe", Index: runs.Index})
	answer := w.h.Find(w.t.Context(), q, false)
	entries, err := work.Stored(w.l, probeK).Indexes()
	if len(answer.Entries) != 1 || len(entries) != 1 {
		w.t.Fatalf("found %+v; stored %v, %v", answer, entries, err)
	}
	var shown, kept runs.Entry
	err = errors.Join(actor.Unmarshal(answer.Entries[0].Value, &shown),
		actor.Unmarshal(entries[0].Value, &kept))
	if shown.Step != found || kept.Step != stored || err != nil {
		w.t.Errorf("found %q and stored %q, %v; want %q and %q", shown.Step, kept.Step, err, found,
			stored)
	}
}

func TestEntryOfARunIsStoredWhenItPauses(t *testing.T) {
	inSlowRun(t, func(w *world) {
		w.pass(1500 * time.Millisecond)
		w.wantSteps("b", "")
		if (indexer{w.h.open(fakeShard)}).correctEntry(probeK, func() {}) {
			w.t.Error("a sweep takes the entry for wrong, and would hold up listings")
		}
		w.pass(time.Second)
		w.wantSteps("nap", "nap")
	})
}

func TestFailedReadDoesNotPassForARightEntry(t *testing.T) {
	inSlowRun(t, func(w *world) {
		w.pass(3 * time.Second)
		w.l.failReads(errors.New("bad disk"))
		if !(indexer{w.h.open(fakeShard)}).correctEntry(probeK, func() {}) {
			w.t.Error("a sweep takes an entry that it could not read for right")
		}
		w.wait()
		w.l.failReads(nil)
		w.wantSteps("nap", "nap")
	})
}
