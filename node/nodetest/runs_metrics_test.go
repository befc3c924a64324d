package nodetest

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestMetricsCountACanceledRun(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, flow.Define("Trip", 1, func(f *flow.Flow, _ int) error {
			return f.Wait("seat", time.Hour, nil)
		}))
		key := "a"
		for w.Owner("Trip", key) != 0 {
			key += "a"
		}
		want := func(canceled string) {
			t.Helper()
			served := w.scrape()
			for end, n := range map[string]string{"canceled": canceled, "done": "0", "failed": "0"} {
				line := `ringfence_runs_ended_total{class="Trip",end="` + end + `"} ` + n
				if !strings.Contains(served, line+"\n") {
					t.Errorf("the metrics lack %s", line)
				}
			}
		}
		want("0")
		ctx, run := t.Context(), w.Client().Object("Trip", key)
		if err := errors.Join(run.Call(ctx, "Start", 0, nil), run.Call(ctx, "Cancel", nil, nil),
			run.Call(ctx, "Result", nil, nil), run.Call(ctx, "Cancel", nil, nil)); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		want("1")
	})
}
