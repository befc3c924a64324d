package manual

import (
	"context"
	"testing"

	"github.com/ringfence/ringfence/bench"
)

// idle is a program's own system under load.
type idle struct{}

func (idle) Do(context.Context, bench.Op) error { return nil }
func (idle) Close() error                       { return nil }

func TestDriveAnotherSystem(t *testing.T) {
	var target bench.Target = idle{}
	r := must(bench.Drive(t.Context(), target, bench.Load{Callers: 1, Limit: 1000}, bench.Hooks{}))
	is(t, "1000 0", r.Ops, len(r.Errors))
}
