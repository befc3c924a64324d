package deploy

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/node/deploy/internal/fit"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Rehearsal checks deployments without a cluster. Each sees those before it. The zero value is
// ready.
type Rehearsal struct{ table plan.Table }

// Deploy takes the steps of the function Deploy that need no cluster, and returns their warnings.
// What depends on the cluster is only a warning.
func (r *Rehearsal) Deploy(u *Upload, o Options) ([]string, error) {
	d := newDeployment(nil, plan.KindDeploy, u.Worker, &o)
	if o.Percent != nil && *o.Percent < 100 {
		o.Percent = nil
		d.result.Warnings = append(d.result.Warnings, "--percent fails unless the cluster runs "+
			"another version with the same classes")
	}

	var warnings []string
	decision, err := fit.Decide(&fit.Cluster{Table: &r.table, Offline: true}, newFitRequest(u, &o))
	if err == nil {
		err = d.describeCode(*u, &o, &decision)
	}
	if err == nil {
		warnings, err = r.table.Rehearse(d.change)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot deploy %s: %w", u.Worker, err)
	}
	return append(d.result.Warnings, warnings...), nil
}

// Try takes the steps of Deploy until all processes have loaded the version, and then aborts. It
// changes nothing. If another deployment overtakes it, it reports no error.
func Try(ctx context.Context, s Sender, u *Upload, o Options) error {
	d := newDeployment(s, plan.KindDeploy, u.Worker, &o)
	err := d.checkMembers(ctx)
	if err == nil {
		err = d.upload(ctx, u, &o)
	}
	if err == nil {
		err = d.announce(ctx)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
		defer cancel()
		_, _ = d.ask(ctx, requestAbort, &request{ID: d.change.ID}) // otherwise it expires
	}
	if err != nil && !mayRepeat(err) {
		return fmt.Errorf("cannot deploy %s: %w", u.Worker, err)
	}
	return nil
}
