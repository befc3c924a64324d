package deploy

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/internal/fit"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// This file reads the cluster for package fit, which decides.

func newFitRequest(u *Upload, o *Options) *fit.Request {
	return &fit.Request{Worker: u.Worker, Engine: u.Engine, HasWasm: len(u.Wasm) > 0,
		External: u.External, Local: u.Local, Missing: u.Missing, ExportNames: u.ExportNames,
		Routes: u.Routes, RoutesOf: u.RoutesOf, Hosts: o.Hosts, Secrets: o.Secrets,
		OnlyRoutes: o.Routes, AllowMissing: o.AllowMissing, Dev: o.Dev, Auxiliary: o.Auxiliary}
}

// fit returns the decision about u, and the table that it rests on.
func (d *deployment) fit(ctx context.Context, u *Upload,
	o *Options) (fit.Decision, *plan.Table, error) {
	r, err := d.ask(ctx, requestList, &request{Brief: true, Worker: d.change.Worker})
	if err != nil {
		return fit.Decision{}, nil, err
	}

	q := newFitRequest(u, o)
	c := &fit.Cluster{Table: cmp.Or(r.Table, new(plan.Table)), Members: fitMembers(d.members)}
	needs := &request{WithV8: fit.ChooseEngine(c.Table, q) == program.V8,
		WithLoaders: binding.HasLoader(u.Local)}
	if needs.WithV8 || needs.WithLoaders {
		if c.Members, err = d.examineMembers(ctx, needs); err != nil {
			return fit.Decision{}, nil, err
		}
	}

	decision, err := fit.Decide(c, q)
	return decision, c.Table, err
}

// checkRollback refuses a rollback to V8 that a member cannot run. Only the announcement shows
// which version a rollback chooses.
func (d *deployment) checkRollback(ctx context.Context, p *plan.Pending) error {
	if d.change.Kind != plan.KindRollback || !p.ChoosesV8() {
		return nil
	}

	members, err := d.examineMembers(ctx, &request{WithV8: true})
	if err != nil {
		return err
	}
	return (&fit.Cluster{Members: members}).CheckV8()
}

// examineMembers makes the members look for Node.js, or check their sandboxes. That starts
// processes, so d.members do not say it.
func (d *deployment) examineMembers(ctx context.Context, q *request) ([]fit.Member, error) {
	r, err := d.ask(ctx, requestMembers, q)
	if err != nil {
		return nil, err
	}
	return fitMembers(r.Members), nil
}

func fitMembers(members []member) (all []fit.Member) {
	for _, m := range members {
		all = append(all, fit.Member{Name: m.name(), Addr: m.Addr, HasRelay: m.Relay,
			Silent: m.Silent, HasAI: m.AI, NoV8: m.NoV8, Classes: m.Classes,
			KnowsLoaders: m.Loaders, NoLoaders: m.NoLoaders})
	}
	return all
}

func (m member) name() string { return "node " + m.Node + " at " + m.Addr }
