package alarm

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestOnlyImpossibleRetriesArePulledIn(t *testing.T) {
	const now, wrong = 1e9, 1e12
	failed := func(set, at int64) Record {
		r := NewRecord(set)
		for range 2 * maxBackoff {
			r, _ = r.AfterFailure(at, false, 0.999)
		}
		return r
	}
	for r, want := range map[Record]int64{
		NewRecord(wrong):        wrong,
		failed(1, now):          failed(1, now).Due,
		failed(1, wrong):        now,
		failed(2*now, wrong):    2 * now,
		failed(1, wrong).Hold(): HeldDue,
	} {
		if got, pulled := r.PullIn(now); got.Due != want || pulled != (got != r) {
			t.Errorf("%+v becomes %+v, %v; want it due at %d", r, got, pulled, want)
		}
	}
}

func TestFailedDeliveryDoesNotWaitForAWrongClock(t *testing.T) {
	const now, wrong = 1e9, 1e12
	a, id := NewSchedule(DefaultLimits), actor.ID{Class: "C", Key: "k"}
	a.Open(0, 1, false)
	a.Next(wrong)
	a.Scanned(0, 1, []Entry{{now, id}}, nil)
	a.Next(wrong)
	a.Done(0, 1, id, Failed, 0, wrong, 0)
	a.PullIn(now)
	if step := a.Next(now); step.Act != Deliver {
		t.Errorf("the next step is %+v, want a delivery", step)
	}
}
