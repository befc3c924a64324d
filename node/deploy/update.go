package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// FindUpdate implements program.Updates.
func (f *Follower) FindUpdate(worker string) program.Update {
	if v := f.view.Load(); v != nil {
		return v.updates[worker]
	}
	return program.Update{}
}

// findUpdates returns the Update of each Worker for a process that switches from old to t. old is
// nil at the first table.
func findUpdates(t *plan.Table, old *view) map[string]program.Update {
	old = cmp.Or(old, &view{table: new(plan.Table)})
	all := map[string]program.Update{}
	for name, w := range t.Workers {
		delay, deployed := w.FindDelay(old.table.Head.Number)
		if !deployed {
			delay = old.updates[name].Delay
		}
		all[name] = program.Update{Delay: delay,
			KeepsSockets: t.FindSettings(name).Sockets == plan.SocketsKeep}
	}
	return all
}

func ignoresSettings(m member) bool { return !m.Updates }

// nameOld names a member that seems to run a version before 0.4.0. If such a node has collected the
// answers, all seem to, and the name could be that of an updated one.
func (d *deployment) nameOld(m member) string {
	isUpdated := func(m member) bool { return m.Updates }
	if len(d.members) > 1 && !slices.ContainsFunc(d.members, isUpdated) {
		return "at least one node"
	}
	return d.nameOf(m.Node)
}

// fitSettings refuses --sockets if a member would ignore it, and warns of the other settings that
// it would. Those come from the Wrangler file or from a default, and 0.3.0 deployed such projects.
func (d *deployment) fitSettings(ctx context.Context, u *Upload, o *Options) error {
	i := slices.IndexFunc(d.members, ignoresSettings)
	if i < 0 {
		return nil
	}
	old := d.nameOld(d.members[i]) + " runs a version before 0.4.0"
	if d.members[i].Silent {
		old = d.nameOf(d.members[i].Node) + " does not answer and may run a version before 0.4.0"
	}
	r, err := d.ask(ctx, requestList, &request{})
	if err != nil {
		return err
	}
	t := cmp.Or(r.Table, new(plan.Table))
	stored, w := t.FindSettings(u.Worker), t.Workers[u.Worker]
	// An old owner of the table stores no choice. That amounts to keep, unless close is stored.
	closes := stored.Sockets == plan.SocketsClose
	isNew := w == nil || w.Split.Stable == ""
	if o.Sockets == plan.SocketsClose || o.Sockets == plan.SocketsKeep && closes && !isNew {
		return fmt.Errorf("--sockets %s needs 0.4.0 on all nodes, but %s; update or remove it, "+
			"and deploy again", o.Sockets, old)
	}
	for _, b := range u.External {
		if b.FindConcurrency() > 1 { // an old owner of the table would not mention the order
			d.result.Warnings = append(d.result.Warnings, old+", which ignores max_concurrency; "+
				"on newer nodes, the order of the queue "+b.Target+" is no longer kept")
		}
	}
	if len(u.Exports.Classes) == 0 {
		return nil
	}
	if closes && o.Sockets == "" {
		d.result.Warnings = append(d.result.Warnings, old+", which keeps sockets open when an "+
			"object loses work; when all nodes are updated, deploy with --sockets close")
	}
	if max(u.MaxDelay, stored.Delay, *cmp.Or(o.Delay, new(time.Duration))) > 0 {
		d.result.Warnings = append(d.result.Warnings, old+", which ignores code_update_strategy "+
			"and updates objects at once; when all nodes are updated, deploy again")
	}
	return nil
}

// describeUpdate adds to the result what an announcement means for running instances.
func (d *deployment) describeUpdate(p *plan.Pending) {
	r, w := &d.result, p.Worker
	if d.change.Code == nil || len(r.Classes) == 0 || len(w.History) == 0 {
		return
	}
	r.Delay = time.Duration(w.History[len(w.History)-1].Delay) * time.Millisecond
	if slices.ContainsFunc(d.members, ignoresSettings) {
		return // fitSettings has warned, and would refuse what the advice says
	}
	t := plan.Table{Names: p.Names, Workers: map[string]*plan.Worker{w.Name: w}}
	if t.FindSettings(w.Name).Inherited && d.change.Over == nil {
		r.Warnings = append(r.Warnings, w.Name+" keeps WebSockets open when an object loses "+
			"work, so its clients cannot notice the loss; deploy it with --sockets close, or "+
			"with --sockets keep to confirm this")
	}
}
