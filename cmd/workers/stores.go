package workers

import (
	"context"
	"io"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/cron"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/actor/workers/workflow"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
	"github.com/ringfence/ringfence/transport/client"
)

func (p *process) Classes() []actor.Class {
	return append(p.listStoreClasses(), p.Class(), workflow.NewClass(p.workflows))
}

func (p *process) listStoreClasses() []actor.Class {
	return []actor.Class{
		// Each name is one of binding.ListClasses.
		d1.Class,
		kv.NewClass(p.isClockFar),
		r2.NewClass(p.isClockFar), r2.BlobClass,
		cron.NewClass(p.triggers),
		queue.NewClass(p.triggers),
	}
}

func (p *process) SetClockCheck(isFar func() bool) { p.clock.Store(&isFar) }

func (p *process) SetUpgradeCheck(check func() error) { p.upgrade.Store(&check) }

// CheckUpgraded fails while a member may run the previous release.
func (p *process) CheckUpgraded() error {
	if check := p.upgrade.Load(); check != nil {
		return (*check)()
	}
	return nil
}

func (p *process) isClockFar() bool {
	isFar := p.clock.Load()
	return isFar != nil && (*isFar)()
}

func (linked) CheckStores(ctx context.Context, cl *client.Client, o *hook.Outline) []string {
	return storecmd.ListWarnings(ctx, cl, o)
}

func (linked) Migrate(ctx context.Context, cl *client.Client, o *hook.Outline, w io.Writer) error {
	return storecmd.Migrate(ctx, cl, o, w)
}
