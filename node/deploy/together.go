package deploy

import (
	"context"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// One command may deploy several Workers, one after the other: see Options.Together.

// readSplit returns the split of a Worker, which is empty if it is not deployed.
func (d *deployment) readSplit(ctx context.Context) (plan.Split, error) {
	r, err := d.ask(ctx, requestList, &request{})
	if err != nil || r.Table == nil || r.Table.Workers[d.change.Worker] == nil {
		return plan.Split{}, err
	}
	return r.Table.Workers[d.change.Worker].Split, nil
}

// fitAuxiliary chooses the address and the percentage of a new auxiliary Worker.
func (d *deployment) fitAuxiliary(ctx context.Context, u *Upload, o *Options) error {
	if !o.Auxiliary {
		return nil
	}
	split, err := d.readSplit(ctx)
	if err == nil && split.Stable == "" {
		o.Percent = nil
		o.withholdOtherHosts(u)
	}
	return err
}

// withholdOtherHosts leaves a Worker only its routes. Otherwise the first one to be deployed would
// get the visitors of the entry Worker, and an auxiliary one rarely checks its callers.
func (o *Options) withholdOtherHosts(u *Upload) {
	if o.Routes = len(u.Routes) > 0; !o.Routes {
		o.Hosts = []string{plan.NoHost}
	}
}

// fitPercent leaves an unchanged Worker at 100 %, so that the others can be split.
func (d *deployment) fitPercent(ctx context.Context, o *Options) error {
	code := d.change.Code
	if !o.Together || code.Percent == 100 {
		return nil
	}
	split, err := d.readSplit(ctx)
	if split.Stable == plan.VersionOf(code.Manifest) {
		code.Percent = 100
	}
	return err
}
