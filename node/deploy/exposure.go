package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// The table's owner decides whether a Worker with workers_dev = false is public. This file keeps
// such a Worker private, or says that it cannot, while some processes run an older version.

// fitAddress names plan.NoHost for a new Worker that must be private. An owner of 0.3.0 would
// publish it beside Workers with hosts, and a process of 0.2.0 knows no private Workers.
func (d *deployment) fitAddress(ctx context.Context, u *Upload, o *Options) error {
	if !u.PrefersPrivate || o.Hosts != nil || o.Dev {
		return nil
	}
	r, err := d.ask(ctx, requestList, &request{})
	if err != nil {
		return err
	}
	if r.Table != nil {
		if w := r.Table.Workers[u.Worker]; w != nil && w.Split.Stable != "" {
			return nil
		}
		for _, other := range r.Table.Workers {
			if other.HasAddress() {
				o.Hosts = []string{plan.NoHost}
				return d.checkPrivacy(ctx, u.Worker)
			}
		}
	}
	isOld := func(m member) bool { return !m.Silent && !m.Hides }
	if i := slices.IndexFunc(d.members, isOld); i >= 0 {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("%s runs a version before "+
			"0.4.0, so %s may stay public after another Worker gets an address; to make it "+
			"private, deploy it with --host %s", d.nameOld(d.members[i]), u.Worker, plan.NoHost))
	}
	return nil
}

// checkPrivacy refuses to make a Worker private while a process would go on serving it.
func (d *deployment) checkPrivacy(ctx context.Context, worker string) error {
	outdated, _, err := d.findOutdated(ctx, plan.BindingFormat)
	if err != nil || len(outdated) == 0 {
		return err
	}
	return fmt.Errorf("%s has workers_dev = false, and %w; or, if it may be public, give it a --host",
		worker, refuseOutdated("making it private", outdated))
}

// wrappedPending is the stored form of an announcement that hides another Worker. An owner of 0.3.0
// finds no Worker in it and skips it, so the deployment fails and can be repeated. Otherwise that
// owner would switch without hiding the Worker, which could then share its hosts with the new one.
type wrappedPending struct {
	Hiding *plan.Pending `json:"hiding"`
}

func encodePending(p *plan.Pending) any {
	if p.Hides != "" {
		return wrappedPending{p}
	}
	return p
}

// decodePending returns nil for an announcement in a later version's form.
func decodePending(b []byte) (*plan.Pending, error) {
	p, err := decode[plan.Pending](b)
	if err != nil || p.Worker != nil {
		return p, err
	}
	stored, err := decode[wrappedPending](b)
	if err != nil || stored.Hiding == nil || stored.Hiding.Worker == nil {
		return nil, err
	}
	return stored.Hiding, nil
}

// findExposed returns the Worker that is public against its project's setting, or "".
func findExposed(t *plan.Table) string {
	for name, w := range t.Workers {
		if w.Exposed == plan.ExposedAlone || w.Exposed == plan.ExposedBefore {
			return name
		}
	}
	return ""
}
