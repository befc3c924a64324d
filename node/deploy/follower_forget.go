package deploy

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/internal/day"
)

// forgetter keeps data under the name of a Worker.
type forgetter interface{ ForgetWorker(name string) }

// forgetUndeployed comes before the process switches to the table t. Whoever takes the name of an
// undeployed Worker must not get its cache. old may be nil.
func (f *Follower) forgetUndeployed(old *view, t *plan.Table) {
	e, ok := f.engine.(forgetter)
	if !ok || old == nil {
		return
	}
	for name, w := range old.table.Workers {
		if !isSameWorker(w, t.Workers[name]) {
			e.ForgetWorker(name)
		}
	}
}

// isSameWorker compares the histories, because a process may never see the table without the
// Worker. later may be nil.
func isSameWorker(earlier, later *plan.Worker) bool {
	if later == nil || len(earlier.History) == 0 {
		return later != nil
	}
	last := earlier.History[len(earlier.History)-1].Number
	return slices.ContainsFunc(later.History,
		func(d plan.Deployment) bool { return d.Number == last })
}

// stopper is an engine that can end the work of a Worker whose data is deleted.
type stopper interface {
	StopWorker(name string)
	ForgetClass(class string)
}

// stopRemoved comes after the switch to the table t, and before the process reports that. A preview
// always stops, because a process that was cut off may never see the notes of its removal.
func (f *Follower) stopRemoved(old *view, t *plan.Table) {
	e, ok := f.engine.(stopper)
	if !ok || old == nil {
		return
	}

	for name, w := range old.table.Workers {
		if t.Workers[name] != nil || !t.IsRemoving(name) && old.table.PreviewOf(name) == "" {
			continue
		}

		e.StopWorker(name)
		if f.history != nil {
			f.history.ForgetWorker(name)
		}
		for _, v := range w.Versions {
			for _, class := range binding.MapWorkflows(v.External) {
				if !t.HasWorkflow(class) {
					e.ForgetClass(class)
				}
			}
		}
	}
}

// nodeHistory has the errors and the traffic that a node keeps.
type nodeHistory struct {
	errors  *tail.Hub
	traffic *day.Keeper
}

func (h nodeHistory) ForgetWorker(name string) {
	h.errors.ForgetWorker(name)
	h.traffic.Forget(name)
}

// SetTail makes the node's errors and traffic go with the data of a Worker. Call it before Follow.
func (s *Service) SetTail(h *tail.Hub) {
	if s.follower != nil {
		s.follower.history = nodeHistory{h, s.day}
	}
}

// clearNewPreviews comes before the switch to the table t. The node may have missed the removal of
// an earlier Worker with the name, and the requests that a removal ends are recorded after it.
func (f *Follower) clearNewPreviews(old *view, t *plan.Table) {
	if f.history == nil || old == nil {
		return
	}

	for name := range t.Workers {
		before := old.table.Workers[name]
		if (before == nil || before.Split.Stable == "") && t.PreviewOf(name) != "" {
			f.history.ForgetWorker(name)
		}
	}
}
