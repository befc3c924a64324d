package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// listNewFeatures describes what the running versions of w use, and the last release lacks.
func listNewFeatures(w *plan.Worker) (all []string) {
	for _, v := range w.Running() {
		for _, b := range v.External {
			if b.DeclaresWorkflow() && b.ReadWorkflowSettings().Limit > 0 {
				all = append(all, fmt.Sprintf("the concurrency.limit of the workflow %s in the "+
					"Worker %s", b.Target, w.Name))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// checkRollback refuses to bring back a version that a member cannot run. It may be from before a
// downgrade. w is the Worker after the switch.
func (d *deployment) checkRollback(ctx context.Context, w *plan.Worker) error {
	if d.change.Kind != plan.KindRollback || !w.RunsWorkflows() {
		return nil
	}

	outdated, _, err := d.findOutdated(ctx, plan.Format)
	if err != nil {
		return err
	}
	if len(outdated) > 0 {
		return fmt.Errorf("its workflows need 0.4.0 on all nodes, but %s; update or remove each one",
			strings.Join(outdated, ", and "))
	}

	features := listNewFeatures(w)
	old := slices.IndexFunc(d.members, func(m member) bool { return !m.Windows })
	if len(features) > 0 && old >= 0 {
		return fmt.Errorf("%s needs 0.5.0 on all nodes; update or remove %s", features[0],
			d.nameOf(d.members[old].Node))
	}
	return nil
}
