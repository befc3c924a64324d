package docs_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// ReportClass sums up each day. With Autostart, nobody has to call it first.
var ReportClass = actor.Define("Report", NewReport, actor.Atomic(), actor.Autostart("daily"),
	actor.Internal("Close"))

type Report struct{ s *actor.State }

func NewReport(ctx context.Context, s *actor.State) (*Report, error) {
	return &Report{s}, s.Schedule(ctx, "close", actor.Cron("0 0 * * *", "Europe/Berlin"), "Close", nil)
}

func (r *Report) Close(ctx context.Context) error {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		return err
	}
	day := actor.Due(ctx).In(berlin).Format(time.DateOnly) // in UTC, it is still the day before
	return r.s.Storage().Put(ctx, "closed/"+day, true)
}

// The test begins at 01:00 on 1 January in Berlin. Midnight there is 23:00 in UTC.
func TestReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		report := actortest.New[*Report](t, ReportClass, "daily")
		report.Advance(24 * time.Hour)
		report.Move()
		report.Advance(24 * time.Hour)
		got := slices.Sorted(maps.Keys(report.Stored()))
		if want := []string{"closed/2000-01-02", "closed/2000-01-03"}; !slices.Equal(got, want) {
			t.Errorf("stored %q, want %q", got, want)
		}
	})
}
