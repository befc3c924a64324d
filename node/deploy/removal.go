package deploy

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// PlanRemoval returns what Remove would delete. It changes nothing.
func PlanRemoval(ctx context.Context, s Sender, worker string) (*plan.Removal, error) {
	return newDeployment(s, plan.KindUndeploy, worker, &Options{}).planRemoval(ctx)
}

// PlanPreviewRemoval is PlanRemoval for Options.Preview.
func PlanPreviewRemoval(ctx context.Context, s Sender, worker string) (*plan.Removal, error) {
	return newDeployment(s, plan.KindUndeploy, worker, &Options{Preview: true}).planRemoval(ctx)
}

func (d *deployment) planRemoval(ctx context.Context) (*plan.Removal, error) {
	worker := d.change.Worker
	err := d.checkMembers(ctx)

	var r *response
	if err == nil {
		r, err = d.ask(ctx, requestRemove, &request{Worker: worker, Preview: d.change.Preview})
	}
	if err != nil {
		return nil, fmt.Errorf("cannot undeploy %.255s: %w", worker, err)
	}
	return r.Removal, nil
}

// Remove removes a Worker with its objects, its runs and the stores that were made for it. It
// continues a removal that was interrupted, and succeeds if nothing is left.
func Remove(ctx context.Context, s Sender, worker string,
	o Options) (*plan.Removal, *Result, error) {
	d := newDeployment(s, plan.KindUndeploy, worker, &o)
	removal, err := d.planRemoval(ctx)
	if err != nil {
		return nil, nil, err
	}

	d.change.DeletesData = true
	d.result.Table = removal.Number
	if removal.IsEmpty() {
		return removal, &d.result, nil
	}
	if removal.Number == 0 {
		if _, err := d.run(ctx, "undeploy "+worker, d.change.Check); err != nil {
			return nil, nil, err
		}
	}

	for {
		r, err := d.ask(ctx, requestRemove,
			&request{Worker: worker, Deletes: true, Preview: o.Preview})
		if err != nil {
			return nil, nil, fmt.Errorf("cannot delete all data of %s, which no longer runs: %w; "+
				"repeat the command", worker, err)
		}
		if r.Complete {
			return removal, &d.result, nil
		}
	}
}
