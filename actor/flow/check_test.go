package flow_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// copyStorage returns the run's records, as "runs check" reads them.
func (r *run) copyStorage() map[string][]byte {
	all := map[string][]byte{}
	for key, value := range r.Stored() {
		all[key] = value.Raw()
	}
	return all
}

func TestCheckFindsRenamedFieldInEventThatAnOlderVersionHasStored(t *testing.T) {
	fn := func(_ *run, f *flow.Flow) error {
		_ = f.Wait("paid", time.Hour, new(struct{ Cents int }))
		return f.Sleep("ship", time.Hour)
	}
	started(t, fn, func(r *run) {
		r.call("Signal", flow.Event{Name: "paid", Value: map[string]int{"Amount": 9}})
		replay, stored := hosting.ClassOf(r.class(1, fn)).Options().Traits.Replay, r.copyStorage()
		if got := replay(r.t.Context(), "a", 1, stored); got.Problem+got.Renamed != "" {
			r.t.Errorf("a field that never had a place counts as renamed: %+v", got)
		}
		stored[journal.StepKey+"paid"], _ = actor.Marshal(
			journal.Step{Number: 1, Kind: journal.Wait, Ended: 1, HasValue: true})
		if got := replay(r.t.Context(), "a", 1, stored); got.Renamed == "" {
			r.t.Errorf("a record of 0.2.0 passes: %+v", got)
		}
	})
}

func TestCheckFindsRemovedStepBehindAFailedCompensation(t *testing.T) {
	fail := func(r *run, f *flow.Flow) error {
		f.Undo(func() error { return r.take(f, "refund", 0, actor.Fail("shut", "no")) })
		return errDown
	}
	fn := func(r *run, f *flow.Flow) error {
		_ = r.do(f, "pay")
		return fail(r, f)
	}
	started(t, fn, func(r *run) {
		r.after(time.Second, "stuck", "refund", "shut", "pay refund")
		for i, fn := range []code{fn, fail} {
			replay := hosting.ClassOf(r.class(1, fn)).Options().Traits.Replay
			got := replay(r.t.Context(), "a", 1, r.copyStorage())
			if got.Problem == "" || got.WasStuck != (i == 0) {
				r.t.Errorf("build %d: %+v", i, got)
			}
		}
	})
}
