package js

import (
	"cmp"
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/memory"
)

func newBudget(cfg Config) *budget.Budget {
	if cfg.Parent != nil {
		return cfg.Parent.budget
	}
	size := cmp.Or(cfg.Budget, budget.Default(memory.ReadLimits(), cfg.Memory))
	return budget.New(size, cfg.Logger)
}

// LimitGarbage lowers Go's memory limit by the memory outside Go's heap, until ctx ends. Otherwise
// garbage would take the room of the isolates. Call it for one Runtime of a process.
func (rt *Runtime) LimitGarbage(ctx context.Context) { rt.budget.LimitGarbage(ctx) }

// programSize estimates the memory that Go holds for a version: its code and source map, and their
// compiled forms.
func programSize(p *program.Program) int { return 2 * (len(p.Code) + len(p.Map)) }

// refusingTime is how long doctor reports a refusal.
const refusingTime = 5 * time.Minute

// Memory returns the state of the budget.
func (rt *Runtime) Memory() program.Memory {
	rt.cachePool.Trim() // expired entries must not count
	u, counts := rt.budget.Usage(), rt.cachePool.Counts()
	return program.Memory{Budget: rt.budget.Limit(), Bytes: u.Bytes, Waiting: u.Waiting,
		Refused: u.Refused, Refusing: time.Since(u.RefusedAt) < refusingTime,
		CacheHits: counts.Hits, CacheMisses: counts.Misses, CacheDropped: counts.Dropped}
}
