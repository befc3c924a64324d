package driver

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// A run's schedule and its method. They are stored, and work.Object.ListWaits reads them.
const (
	WakeSchedule = "wake"
	WakeMethod   = "Wake"
)

// WakeAt sets the time of the next pass. A schedule does that and not the alarm, which is set aside
// after six failures.
func WakeAt(ctx context.Context, s *actor.State, ms int64) error {
	at := time.UnixMilli(ms)
	// The same time would be no change, and the host would remove the schedule after this pass.
	if at.Equal(actor.Due(ctx)) {
		if err := s.Unschedule(ctx, WakeSchedule); err != nil {
			return err
		}
	}
	if journal.IsSoon(ms, time.Now().UnixMilli()) {
		ctx = context.WithValue(ctx, seam.SoonKey{}, true)
	}
	return s.Schedule(ctx, WakeSchedule, actor.At(at), WakeMethod, nil)
}
