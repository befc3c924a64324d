package deploy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/node/deploy/internal/fit"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/sleep"
)

// This file reads the cluster for package fit, which decides.

func newFitRequest(u *Upload, o *Options) *fit.Request {
	return &fit.Request{Worker: u.Worker, Engine: u.Engine, HasWasm: len(u.Wasm) > 0, Code: u.Code,
		Compat: u.Compat, External: u.External, Local: u.Local, Missing: u.Missing,
		ExportNames: u.ExportNames, HasClasses: len(u.Exports.Classes) > 0, Routes: u.Routes,
		RoutesOf: u.RoutesOf, PrefersPrivate: u.PrefersPrivate, Hosts: o.Hosts,
		Secrets: o.Secrets, Sockets: o.Sockets, OnlyRoutes: o.Routes, AllowMissing: o.AllowMissing,
		NewModules: u.NewModules, Dev: o.Dev, Auxiliary: o.Auxiliary,
		Defers: max(u.MaxDelay, *cmp.Or(o.Delay, new(time.Duration))) > 0}
}

// fit returns the decision about u, and the table that it rests on.
func (d *deployment) fit(ctx context.Context, u *Upload,
	o *Options) (fit.Decision, *plan.Table, error) {
	q := newFitRequest(u, o)
	usesV8 := func(t *plan.Table) bool { return fit.ChooseEngine(t, q) == program.V8 }
	c, err := d.readCluster(ctx, usesV8)
	if err != nil {
		return fit.Decision{}, nil, err
	}

	decision, err := fit.Decide(c, q)
	without := *c
	without.Followers = nil
	without.OldGateways = nil
	if other, otherErr := fit.Decide(&without, q); (err == nil) == (otherErr == nil) &&
		slices.Equal(decision.Warnings, other.Warnings) {
		return decision, c.Table, err
	}

	// A gateway that was just updated has a new name, and its old report must expire first.
	if sleep.For(ctx, reportTime) != nil {
		return fit.Decision{}, nil, context.Cause(ctx)
	}
	if c, err = d.readCluster(ctx, usesV8); err != nil {
		return fit.Decision{}, nil, err
	}
	decision, err = fit.Decide(c, q)
	return decision, c.Table, err
}

// bundleForOldMembers returns u with the bundle that 0.4.0 would have made, so that an update in
// progress stops no project that worked before it. If there is none, the refusal stands.
func (d *deployment) bundleForOldMembers(ctx context.Context, u *Upload,
	refusal *fit.ModulesError) (*Upload, error) {
	if u.WithOldModules == nil {
		return nil, refusal
	}
	old, warnings, err := u.WithOldModules(ctx)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), error(refusal))
	}

	next := *u
	next.Code = old.Code
	next.Map = old.Map
	next.Wasm = old.Wasm
	next.Sources = old.Sources
	next.NewModules = nil

	d.result.Warnings = append(d.result.Warnings, refusal.Why+"; so the bundle has the "+
		"incomplete Node.js modules of 0.4.0; deploy again when all are updated")
	d.result.Warnings = append(d.result.Warnings, warnings...)
	return &next, nil
}

// checkPending refuses an announcement that some process could not follow.
func (d *deployment) checkPending(ctx context.Context, p *plan.Pending) error {
	isRollback := d.change.Kind == plan.KindRollback
	if !isRollback && p.Hides == "" {
		return nil
	}

	c, err := d.readCluster(ctx, func(*plan.Table) bool { return isRollback && p.ChoosesV8() })
	if err != nil {
		return err
	}
	return fit.CheckPending(c, d.change.Kind, p)
}

// readCluster reads the table. The members look for Node.js only if usesV8 asks for that, because
// the search starts a process.
func (d *deployment) readCluster(ctx context.Context,
	usesV8 func(*plan.Table) bool) (*fit.Cluster, error) {
	r, err := d.ask(ctx, requestList, &request{Brief: true, Worker: d.change.Worker})
	if err != nil {
		return nil, err
	}
	c := &fit.Cluster{Table: cmp.Or(r.Table, new(plan.Table))}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(
		slices.Concat(r.Outdated, r.NoPatterns)))) {
		p := fit.Process{Name: d.nameOf(name), Release: fit.V030}
		if slices.Contains(r.Outdated, name) {
			p.Release = fit.V020
		}
		c.Followers = append(c.Followers, p)
	}

	for _, name := range r.NoModules {
		if !slices.ContainsFunc(d.members, func(m member) bool { return m.Node == name }) {
			c.OldGateways = append(c.OldGateways, name)
		}
	}

	members := d.members
	if usesV8(c.Table) {
		if r, err = d.ask(ctx, requestMembers, &request{WithV8: true}); err != nil {
			return nil, err
		}
		members = r.Members
	}
	for _, m := range members {
		c.Members = append(c.Members, fit.Process{Name: m.name(), Addr: m.Addr, HasRelay: m.Relay,
			Release: m.release(), Silent: m.Silent, HasAI: m.AI, NoV8: m.NoV8, Classes: m.Classes})
	}
	return c, nil
}

func (m member) name() string { return "node " + m.Node + " at " + m.Addr }

// release returns the newest one that m is known to have reached. Its other flags are for the
// commands of earlier releases.
func (m member) release() fit.Release {
	if m.Windows {
		return fit.V050
	}
	return fit.ReleaseOf(m.Format)
}

// storesSettings reports whether every member honours plan.Settings.
func (d *deployment) storesSettings() bool {
	return !slices.ContainsFunc(d.members, func(m member) bool { return m.release() < fit.V040 })
}
