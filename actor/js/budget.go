package js

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor/internal/memory"
	"github.com/ringfence/ringfence/actor/js/internal/budget"
)

func newBudget(cfg Config) *budget.Budget {
	if cfg.Parent != nil {
		return cfg.Parent.budget
	}
	return budget.New(cmp.Or(cfg.Budget, budget.Default(memory.ReadLimits(), cfg.Memory)), cfg.Logger)
}

// LimitGarbage lowers Go's memory limit by the memory outside Go's heap, until ctx ends. Otherwise
// garbage would take the room of the isolates. Call it for one Runtime of a process.
func (rt *Runtime) LimitGarbage(ctx context.Context) { rt.budget.LimitGarbage(ctx) }
