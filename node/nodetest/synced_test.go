package nodetest

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// accruer writes more in one schedule than an event may, unless it works in pages.
type accruer struct {
	s      *actor.State
	paged  *atomic.Bool
	synced chan struct{} // receives when a run is past its first batch
}

func (a *accruer) Plan(ctx context.Context) error {
	return a.s.Schedule(ctx, "plan", actor.At(time.Now()), "Accrue", 0)
}

func (a *accruer) Remind(context.Context, []byte) error { return nil }

func (a *accruer) Accrue(ctx context.Context, from int) error {
	for i := from; i < manySchedules; i++ {
		if a.paged.Load() && i == from+50 {
			return a.s.Send(ctx, a.s.ID(), "Accrue", i)
		}
		if err := setLargeSchedule(ctx, a.s, i); err != nil {
			return err
		}
	}
	if !a.paged.Load() {
		a.synced <- struct{}{}
		time.Sleep(time.Second)
	}
	return nil
}

func TestDoctorNotesAnAutomaticSyncUntilPagesCureIt(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		paged, synced := new(atomic.Bool), make(chan struct{}, 10)
		c := Start(t, 3, actor.Define("Bank",
			func(_ context.Context, s *actor.State) (*accruer, error) {
				return &accruer{s, paged, synced}, nil
			}))
		plan := func() {
			err := c.Client().Object("Bank", "b").Call(t.Context(), "Plan", nil, nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		findNote := func() *ops.Finding {
			h, err := (&overseen{Cluster: c}).operator().Health(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range h.Findings {
				if f.Cause == "automatic-sync" {
					return &f
				}
			}
			return nil
		}
		plan()
		<-synced
		// The retry fits. So the note is from the dead owner, and the retry must not end it.
		paged.Store(true)
		owner := c.Owner("Bank", "b")
		c.Kill(owner)
		time.Sleep(2 * time.Second)
		c.Restart(owner)
		c.Settle()
		if f := findNote(); f == nil || !f.Note || !strings.Contains(f.Advice, "pages") ||
			!strings.Contains(f.Problem, "Bank.Accrue") || !strings.Contains(f.Problem, "Bank/b") {
			t.Fatalf("after the crash: %+v", f)
		}
		plan()
		time.Sleep(time.Second)
		if f := findNote(); f != nil {
			t.Errorf("after a run in pages: %+v", f)
		}
	})
}
