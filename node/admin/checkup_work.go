package admin

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/admin/internal/objects"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// Work is the schedules and messages of the shards that this node owns.
type Work interface {
	objects.Work
	Messages() (waiting int, delivered uint64)
	MessagesWithin() map[string]uint64
}

// These have the methods that Work and Workers have gained since their release.
type (
	unstartedFinder interface {
		Unstarted(context.Context) ([]host.Unstarted, error)
	}
	outcomeReporter interface{ Outcomes() []ops.ProcessOutcomes }
)

var (
	_ unstartedFinder = (*host.Host)(nil)
	_ outcomeReporter = (*deploy.Service)(nil)
)

func (a *Admin) dueWork(ctx context.Context) *ops.DueWork {
	finder, ok := a.cfg.Work.(unstartedFinder)
	if !ok {
		return nil
	}

	out := new(ops.DueWork)
	all, err := finder.Unstarted(ctx)
	if err != nil {
		out.Failure = err.Error()
	}
	for _, u := range all[:min(len(all), objects.WorkSorts)] {
		out.Overdue = append(out.Overdue,
			ops.OverdueObject{Object: u.Object.String(), Late: time.Since(u.Due)})
	}
	return out
}

func (a *Admin) outcomes() []ops.ProcessOutcomes {
	if r, ok := a.cfg.Workers.(outcomeReporter); ok {
		return r.Outcomes()
	}
	return nil
}

func (a *Admin) listSyncedMethods() (out []ops.SyncedMethod) {
	if a.cfg.SyncedMethods == nil {
		return nil
	}
	named := map[[2]string]int{}
	for _, m := range a.cfg.SyncedMethods() {
		key := [2]string{m.Object.Class, m.Method}
		if n := named[key]; n < objects.WorkNamed && (n > 0 || len(named) < objects.WorkSorts) {
			named[key]++
			out = append(out,
				ops.SyncedMethod{Object: m.Object.String(), Method: m.Method, At: m.At.UTC()})
		}
	}
	return out
}
