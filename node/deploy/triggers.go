package deploy

import (
	"context"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// triggerReporter is an Engine that runs queues and cron triggers.
type triggerReporter interface {
	DescribeTriggers(owned []shard.Reader) ops.WorkersTriggers
}

// emailReporter is an Engine that knows the mail servers.
type emailReporter interface{ DescribeEmail() ops.WorkersEmail }

// ListStable returns the stable version of each Worker, sorted by name. Those versions run the cron
// triggers and consume the queues. Do not change the result.
func (f *Follower) ListStable() []*program.Program {
	if v := f.view.Load(); v != nil {
		return v.stable
	}
	return nil
}

// triggeredBy returns the Program whose handler a cron or queue object runs, or nil.
func (f *Follower) triggeredBy(id actor.ID) *program.Program {
	consumes := func(b binding.Binding) bool {
		return b.Kind == binding.Consumer && b.Target == id.Key
	}

	for _, p := range f.ListStable() {
		if id.Class == binding.ClassCron && id.Key == p.Worker ||
			id.Class == binding.ClassQueue && slices.ContainsFunc(p.External, consumes) {
			return p
		}
	}
	return nil
}

// listTriggers returns the cron and queue objects that run stable versions, each with the number of
// its Worker's last deployment.
func listTriggers(t *plan.Table) map[actor.ID]uint64 {
	all := map[actor.ID]uint64{}
	for name, w := range t.Workers {
		v := w.Version(w.Split.Stable)
		if v == nil || len(w.History) == 0 {
			continue
		}
		number := w.History[len(w.History)-1].Number
		for _, b := range v.External {
			switch b.Kind {
			case binding.Cron:
				all[actor.ID{Class: binding.ClassCron, Key: name}] = number
			case binding.Consumer:
				id := actor.ID{Class: binding.ClassQueue, Key: b.Target}
				all[id] = max(all[id], number)
			}
		}
	}
	return all
}

// notifyTriggers sends a message to each object whose Worker has changed. It must be in the batch
// that switches the table, or a crash could leave a cron trigger without its schedule.
//
// The message has no settings: its receiver reads the table. So a message that a hold has delayed
// brings no old settings back, and one from `dev --live` does not reconfigure the cluster.
func (o *tableObject) notifyTriggers(ctx context.Context, before, after map[actor.ID]uint64) error {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for id := range all {
		if before[id] != after[id] {
			if err := o.state.Send(ctx, id, binding.ReloadMethod, nil); err != nil {
				return err
			}
		}
	}
	return nil
}
