package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/ops"
)

// failedAlarmsNamed is how many failed alarms of each class a checkup names.
const failedAlarmsNamed = 3

// checkFailedAlarms adds the failed alarms to a checkup.
func (a *Admin) checkFailedAlarms(out *ops.Checkup) {
	if a.cfg.FailedAlarms == nil {
		return
	}

	all, err := a.cfg.FailedAlarms()
	if err != nil && out.DueWork != nil { // they are in the same index
		out.DueWork.Failure = cmp.Or(out.DueWork.Failure, err.Error())
	}
	slices.SortFunc(all, func(a, b stored.FailedAlarms) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class),
			cmp.Compare(a.First[0].Object.Key, b.First[0].Object.Key))
	})

	var sum *ops.FailedAlarms
	for _, part := range all {
		if sum == nil || sum.Class != part.Class {
			out.FailedAlarms = append(out.FailedAlarms, ops.FailedAlarms{Class: part.Class})
			sum = &out.FailedAlarms[len(out.FailedAlarms)-1]
		}
		sum.Count += part.Count
		sum.Partial = sum.Partial || part.Partial
		for _, f := range part.First[:min(len(part.First), failedAlarmsNamed-len(sum.Some))] {
			text := a.cfg.Host.Tail().Secrets.Text(part.Class, f.Error) // before it is cut
			sum.Some = append(sum.Some, ops.FailedAlarm{Object: f.Object.String(),
				At: time.UnixMilli(f.FailedAt).UTC(), Error: cutText(text, failureBytes)})
		}
	}
}

func (a *Admin) checkUpgraded() error {
	if a.cfg.CheckUpgraded == nil {
		return nil
	}
	return a.cfg.CheckUpgraded()
}

func (a *Admin) answerFailedAlarms(ctx context.Context, body []byte) ([]byte, error) {
	if a.cfg.Ring() == nil {
		return nil, errForming
	}
	if err := a.checkUpgraded(); err != nil { // an older member would list all its objects
		return nil, fmt.Errorf("cannot list failed alarms: %w", err)
	}
	return a.listObjects(ctx, body, true)
}

func (a *Admin) answerRunFailedAlarm(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.ObjectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	return a.changeFor(ctx, ops.ChangeRequest{Object: q.Object, RunFailedAlarm: true})
}

func (a *Admin) answerDropFailedAlarm(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.ObjectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	return a.changeFor(ctx, ops.ChangeRequest{Object: q.Object, DropFailedAlarm: true})
}
