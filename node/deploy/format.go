package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/sleep"
	"github.com/ringfence/ringfence/transport"
)

// A process of 0.2.0 drops the fields that it does not know. It would run a version without its
// external bindings, and serve a private Worker to all hosts. So no deployment raises the table's
// format while such a process runs, and one that starts later gets no such table.

// fitFormat returns u in a form that all processes can run, or refuses it.
func (d *deployment) fitFormat(ctx context.Context, u *Upload, o *Options) (*Upload, error) {
	private := slices.ContainsFunc(o.Hosts, plan.IsNoHost)
	if len(u.External) == 0 && !private {
		return u, nil
	}
	outdated, raised, err := d.findOutdated(ctx, plan.BindingFormat)
	if err != nil || len(outdated) == 0 {
		return u, err
	}
	if private {
		return nil, refuseOutdated("--host "+plan.NoHost, outdated)
	}
	old := *u
	old.External, old.Missing = nil, map[string]string{}
	maps.Copy(old.Missing, u.Missing)
	for _, b := range u.External {
		err := refuseOutdated(b.Describe(), outdated)
		if !o.AllowMissing || raised { // once the format has risen, the binding may be in use
			return nil, err
		}
		d.result.Warnings = append(d.result.Warnings, err.Error())
		if b.Name != "" {
			old.Missing[b.Name] = string(b.Kind)
		}
	}
	return &old, nil
}

func refuseOutdated(what string, outdated []string) error {
	return fmt.Errorf("%s needs 0.3.0 on all nodes and gateways, but %s; update or remove each "+
		"one, and deploy again", what, strings.Join(outdated, ", and "))
}

// findOutdated describes the processes that may not read a format. raised reports whether the table
// has that format already. Old gateways then no longer count, since they get no table.
func (d *deployment) findOutdated(ctx context.Context,
	format int) (all []string, raised bool, _ error) {
	old, list := "0.2.0", func(r *response) []string { return r.Outdated }
	if format > plan.BindingFormat {
		old, list = "a version before 0.4.0", func(r *response) []string { return r.NoPatterns }
	}
	for _, m := range d.members {
		switch {
		case m.Format >= format:
		case m.Silent:
			all = append(all, d.nameOf(m.Node)+" does not answer and may run "+old)
		default:
			all = append(all, d.nameOf(m.Node)+" runs "+old)
		}
	}
	r, err := d.ask(ctx, requestList, &request{})
	if err != nil {
		return nil, false, err
	}
	raised = r.Table != nil && r.Table.Head.Format >= format
	if raised || len(all) > 0 || len(list(r)) == 0 {
		return all, raised, nil
	}
	// A gateway that was just updated has a new name, and its old report must expire first.
	if sleep.For(ctx, reportTime) != nil {
		return nil, false, context.Cause(ctx)
	}
	if r, err = d.ask(ctx, requestList, &request{}); err != nil {
		return nil, false, err
	}
	for _, process := range list(r) {
		all = append(all, d.nameOf(process)+" runs "+old)
	}
	return all, false, nil
}

// checkReadable refuses to send a table to a process that reads only a lower format. t may be nil.
func checkReadable(t *plan.Table, reads int) error {
	if t == nil || t.Head.Format <= max(reads, plan.FirstFormat) {
		return nil
	}
	return transport.Refuse(transport.CodeOther, "the table of deployments has format %d, which "+
		"this process cannot read; update it", t.Head.Format)
}

// versionTracker is a Node that remembers the versions of members, even of dead ones.
type versionTracker interface {
	// AllUpdated reports whether every member runs 0.3.0 or later.
	AllUpdated() bool
}

// findSharedFormat returns the highest format that all members are known to read.
func (s *Service) findSharedFormat() int {
	if s.hasFormat(ring.Format040) {
		return plan.Format
	}
	if n, ok := s.node.(versionTracker); ok && n.AllUpdated() {
		return plan.BindingFormat
	}
	return plan.FirstFormat
}

// formatTracker is a Node that knows which formats all members read, even dead ones.
type formatTracker interface{ HasFormat(ring.Format) bool }

func (s *Service) hasFormat(f ring.Format) bool {
	n, ok := s.node.(formatTracker)
	return ok && n.HasFormat(f)
}

// listOutdated returns the processes that have recently asked for a lower format, sorted.
func (r *reports) listOutdated(format int) (processes []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget()
	for name, t := range r.all {
		if t.format < format {
			processes = append(processes, name)
		}
	}
	slices.Sort(processes)
	return processes
}
