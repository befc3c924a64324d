package deploy

import (
	"cmp"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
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

// describeUpdate adds to the result what an announcement means for running instances.
func (d *deployment) describeUpdate(p *plan.Pending) {
	r, w := &d.result, p.Worker
	if len(r.Classes) == 0 || len(w.History) == 0 {
		return
	}
	r.Delay = time.Duration(w.History[len(w.History)-1].Delay) * time.Millisecond
	t := plan.Table{Names: p.Names, Workers: map[string]*plan.Worker{w.Name: w}}
	if t.FindSettings(w.Name).Inherited && d.change.Code != nil && d.change.Over == nil {
		r.Warnings = append(r.Warnings, w.Name+" keeps WebSockets open when an object loses "+
			"work, so its clients cannot notice the loss; deploy it with --sockets close, or "+
			"with --sockets keep to confirm this")
	}
}
