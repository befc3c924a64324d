package nodetest_test

import (
	"context"
	"errors"
	"regexp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// The run has a finished step, a Call under way and an early event when it is exported.
func TestRunSurvivesExportAndImport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var charges atomic.Int64
		order := flow.Define("Order", 1, func(f *flow.Flow, n int) error {
			key, err := flow.Step(f, "charge", func(context.Context) (string, error) {
				charges.Add(1)
				return f.Key("pay"), nil
			})
			if err == nil && key != f.Key("pay") {
				return errors.New("the idempotency key has changed")
			}
			var parcel int
			return errors.Join(err, f.Call("book", courierID("r"), "Hear", n, nil),
				f.Wait("packed", time.Hour, &parcel), f.Sleep("pause", time.Second),
				f.Call("ship", courierID("r"), "Hear", parcel, nil))
		})
		refusing, _ := courierClass("Courier", 0)
		old := nodetest.Start(t, 1, order, refusing)
		run := old.Client().Object("Order", "1")
		err := errors.Join(run.Call(t.Context(), "Start", 5, nil),
			run.Call(t.Context(), "Signal", flow.Event{Name: "packed", Value: 7}, nil))
		time.Sleep(time.Second)
		if s := mustCall[flow.Status](t, run, "Status", nil); err != nil || s.Step != "book" {
			t.Fatalf("%+v, %v", s, err)
		}
		text := exportText(t, old)
		old.Kill(0)

		accepting, _ := courierClass("Courier", 99)
		c := nodetest.Start(t, 1, order, accepting)
		if n := importText(t, c, text, ops.Refuse, false); n.Failed != 0 || n.Held != 0 {
			t.Fatalf("%+v", n)
		}
		wantLog(t, c, "r", 5, 7)
		time.Sleep(time.Second)
		s := mustCall[flow.Status](t, c.Client().Object("Order", "1"), "Status", nil)
		if s.State != "done" || charges.Load() != 1 {
			t.Errorf("%+v after %d charges", s, charges.Load())
		}
	})
}

func TestImportListsARunWhoseExportHasNoEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		order := flow.Define("Order", 1, func(*flow.Flow, int) error { return nil })
		old, c := nodetest.Start(t, 1, order), nodetest.Start(t, 1, order)
		mustCall[bool](t, old.Client().Object("Order", "1"), "TryStart", 0)
		mustCall[flow.Outcome](t, old.Client().Object("Order", "1"), "Result", nil)
		parts := regexp.MustCompile(`,"indexes":\[.*?\]`).Split(exportText(t, old), 2)
		for range 2 {
			n := importText(t, c, parts[0]+parts[1], ops.Refuse, false)
			found, err := c.Client().Find(t.Context(), actor.Query{Class: "Order", Index: runs.Index})
			if n.Failed != 0 || len(found) != 1 || err != nil {
				t.Fatalf("%+v; found %v, %v", n, found, err)
			}
		}
	})
}
