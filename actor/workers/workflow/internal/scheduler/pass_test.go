package scheduler

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestLoopOverATimeInThePastEnds(t *testing.T) {
	const now = 1000
	r := &Run{Head: Head{Run: journal.Run{State: journal.Running, Started: now}}}
	if err := r.Load(nil, nil); err != nil {
		t.Fatal(err)
	}
	p := r.Begin(0, now)
	for i := range MaxSleeps + 1 {
		if !r.Head.Active() {
			t.Fatalf("the run has ended after only %d refusals", i)
		}
		p.Apply(program.Report{Obeyed: i, Idle: true,
			Asks: []program.Ask{{ID: i, Kind: journal.Sleep, IsTime: true, Duration: 1}}}, now)
		p.Decide(Conditions{Now: now})
	}
	if h := r.Head; h.State != journal.Failed || !strings.Contains(h.Error, "in the past") {
		t.Errorf("the run is %s, with the error %q", h.State, h.Error)
	}
}

func TestProbeWaitsForABranchThatMayReachARollback(t *testing.T) {
	r := &Run{Head: Head{Run: journal.Run{State: journal.Undoing}, Undo: journal.Failed}}
	config := &program.StepConfig{Timeout: 1000}
	if err := r.Load([]*Step{{Step: journal.Step{Number: 1, Kind: journal.Work, Tries: 1},
		Label: "b", Count: 1, Config: config, Rollback: config}}, nil); err != nil {
		t.Fatal(err)
	}
	p := r.Begin(0, 1)
	p.Apply(program.Report{Outcome: &program.End{Verdict: program.Threw}}, 1)
	if d, _ := p.Probe(1); d.Stops {
		t.Fatal("the probe has stopped while the code is busy")
	}
	p.Apply(program.Report{Asks: []program.Ask{{ID: 1, Kind: journal.Work, Name: "b",
		Config: config, Rollback: config}}}, 1)
	if d, _ := p.Probe(1); !d.Stops || p.FindObstacle() != "" {
		t.Errorf("got %+v, and the obstacle %q", d, p.FindObstacle())
	}
}

// 0.5.0 excused the lost attempt of a step without retries, and stored the step as due again.
func TestStoredRepetitionOfASingleAttemptRunsButIsTheLast(t *testing.T) {
	const now = 1000
	config := &program.StepConfig{Timeout: 1000}
	s := &Step{Step: journal.Step{Number: 1, Kind: journal.Work, Tries: 1, Excused: 1},
		Label: "charge", Count: 1, Config: config}
	r := &Run{Head: Head{Run: journal.Run{State: journal.Running, Started: 1}}}
	if err := r.Load([]*Step{s}, nil); err != nil {
		t.Fatal(err)
	}
	decide := func() Decision {
		p := r.Begin(0, now)
		p.Apply(program.Report{Idle: true,
			Asks: []program.Ask{{ID: 1, Kind: journal.Work, Name: "charge", Config: config}}}, now)
		return p.Decide(Conditions{Now: now})
	}

	if d := decide(); len(d.Orders) != 1 || d.Orders[0].Action != program.Attempt {
		t.Fatalf("got %+v, want an attempt", d)
	}
	if d := decide(); len(d.Orders) > 0 || r.Head.State != journal.Stuck {
		t.Errorf("after another lost attempt, the run is %s, with %+v", r.Head.State, d)
	}
}
