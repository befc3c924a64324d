package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
)

// failedAlarmsNamed is how many failed alarms of each class a checkup names.
const failedAlarmsNamed = 3

// checkFailedAlarms adds the failed alarms to a checkup.
func (s *Service) checkFailedAlarms(out *ops.Checkup) {
	if s.cfg.FailedAlarms == nil {
		return
	}

	all, err := s.cfg.FailedAlarms()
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
			text := s.cfg.Host.Tail().Secrets.Text(part.Class, f.Error) // before it is cut
			sum.Some = append(sum.Some, ops.FailedAlarm{Object: f.Object.String(),
				At: time.UnixMilli(f.FailedAt).UTC(), Error: cutText(text, failureBytes)})
		}
	}
}

func (s *Service) answerFailedAlarms(ctx context.Context, body []byte) ([]byte, error) {
	if s.cfg.Ring() == nil {
		return nil, request.ErrForming
	}
	if err := s.checkUpgraded(); err != nil { // an older member would list all its objects
		return nil, fmt.Errorf("cannot list failed alarms: %w", err)
	}
	return s.listObjects(ctx, body, true)
}

func (s *Service) answerRunFailedAlarm(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.ObjectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	return s.changeFor(ctx, ops.ChangeRequest{Object: q.Object, RunFailedAlarm: true})
}

func (s *Service) answerDropFailedAlarm(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.ObjectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	return s.changeFor(ctx, ops.ChangeRequest{Object: q.Object, DropFailedAlarm: true})
}
