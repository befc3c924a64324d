package scheduler

import (
	"testing"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// beginOuterStep returns a pass in which attempt 1 has begun at time 1.
func beginOuterStep(t *testing.T, retries int) *Pass {
	r := &Run{Head: Head{Run: journal.Run{State: journal.Running}}}
	if err := r.Load(nil, nil); err != nil {
		t.Fatal(err)
	}

	p := r.Begin(0, 1)
	p.Apply(program.Report{Asks: []program.Ask{{ID: 1, Kind: journal.Work,
		Config: &program.StepConfig{Retries: retries, Timeout: 1e9}}}}, 1)
	p.Decide(Conditions{Now: 1})
	return p
}

func nestedWait(attempt int, duration int64) []program.Ask {
	return []program.Ask{{ID: attempt + 1, Parent: attempt, Kind: journal.Wait, Type: "go",
		Duration: duration}}
}

func TestStopSitsOutOnlyAShortWaitOfAStepThatWouldBeBlocked(t *testing.T) {
	for _, c := range []struct {
		retries int
		wait    int64
		stops   bool
		state   string
	}{
		{0, graceTime / 2, false, journal.Running},
		{0, graceTime * 2, true, journal.Stuck},
		{1, graceTime / 2, true, journal.Running},
	} {
		p := beginOuterStep(t, c.retries)
		p.Apply(program.Report{Obeyed: 1, Idle: true, Senders: []int{1},
			Asks: nestedWait(1, c.wait)}, 1)

		d := p.Decide(Conditions{Now: 1, Suspends: true})
		if d.Stops != c.stops || p.run.Head.State != c.state {
			t.Errorf("%+v: got %+v, and the run is %s", c, d, p.run.Head.State)
		}
	}
}

func TestWaitThatTwoAttemptsAskForTakesOneEvent(t *testing.T) {
	const later = 10_000
	p := beginOuterStep(t, 1)
	p.Apply(program.Report{Obeyed: 1, Asks: nestedWait(1, 1e6),
		Ends: []program.End{{Attempt: 1, Verdict: program.Threw, IsTransient: true}}}, 1)
	p.Decide(Conditions{Now: later})
	p.Apply(program.Report{Obeyed: 2, Asks: nestedWait(2, 1e6)}, later)

	for range 2 {
		if _, err := p.run.AddEvent("go", nil, "", later); err != nil {
			t.Fatal(err)
		}
	}
	p.Decide(Conditions{Now: later})
	if p.begun != 2 || p.run.Head.Events != 1 {
		t.Errorf("%d attempts have left %d events, want 2 and 1", p.begun, p.run.Head.Events)
	}
}
