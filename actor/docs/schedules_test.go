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
var ReportClass = actor.Define("Report", NewReport, actor.Autostart("daily"), actor.Internal("Close"))

type Report struct{ s *actor.State }

func NewReport(ctx context.Context, s *actor.State) (*Report, error) {
	return &Report{s}, s.Schedule(ctx, "close", actor.Cron("0 8 * * *", "Europe/Berlin"), "Close", nil)
}

func (r *Report) Close(ctx context.Context) error {
	return r.s.Storage().Put(ctx, "closed/"+actor.Due(ctx).Format(time.DateOnly), true)
}

func TestReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		report := actortest.New[*Report](t, ReportClass, "daily")
		report.Advance(24 * time.Hour)
		report.Move()
		report.Advance(24 * time.Hour)
		got := slices.Sorted(maps.Keys(report.Stored()))
		if want := []string{"closed/2000-01-01", "closed/2000-01-02"}; !slices.Equal(got, want) {
			t.Errorf("stored %q, want %q", got, want)
		}
	})
}
