package workflow_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// BenchmarkReplay replays a run after each of its steps, and reports the time per replayed step.
func BenchmarkReplay(b *testing.B) {
	const steps = 200
	for b.Loop() {
		r := newRig(b, js.Config{Isolates: 1}, true)
		done := make(chan struct{})
		r.triggers.Run = func(ctx context.Context, p *program.Program,
			e *program.Event) (program.Outcome, error) {
			outcome, err := r.runPass(ctx, p, e)
			if slices.Contains(r.takeNotes(), "done") {
				close(done)
			}
			return outcome, err
		}

		r.start(fmt.Sprintf(`for (let i = 0; i < %d; i++) await step.do("x", () => i)
			note("done")`, steps))
		<-done
		if passes := r.passes.Load(); passes < steps {
			b.Fatalf("%d steps took only %d passes", steps, passes)
		}
	}
	b.ReportMetric(b.Elapsed().Seconds()*1e3/float64(b.N*steps*(steps+1)/2), "ms/step")
}
