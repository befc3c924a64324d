package workflow

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor/flow/runs"
)

// Repair does what an operator asks for, and reports whether it has acted.
func (o *object) Repair(ctx context.Context, q runs.Repair) (acted bool, err error) {
	if o.run.Head.State == "" {
		return false, nil
	}

	err = o.change(ctx, func() (err error) {
		acted, err = o.run.Repair(q, o.news != nil, now())
		if acted && q.Action == runs.Restart {
			o.save(ctx)
			o.notify(ctx) // in the first batch, or a crash would leave the run without a pass
			o.run.FinishRestart()
		}
		return err
	})
	if acted && err == nil && q.Action != runs.Wake {
		o.state.Logger().Info("an operator has repaired a run", "action", q.Action, "step",
			cmp.Or(q.Step, q.From, o.run.Head.Step))
	}
	return acted && err == nil, err
}
