//go:build slow

package objectcmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/node/ops"
)

func TestNameOfAWorkflowComesBeforeAClassName(t *testing.T) {
	all := []ops.Workflow{{Class: "Workflow_a", Name: "a", Export: "Job"},
		{Class: "Workflow_b", Name: "b", Export: "Job"},
		{Class: "Workflow_c", Name: "c", Export: "d"},
		{Class: "Workflow_d", Name: "d", Export: "D"}}
	for name, want := range map[string]string{"a": "Workflow_a", "Workflow_b": "Workflow_b",
		"d": "Workflow_d", "D": "Workflow_d", "Job": "", "e": ""} {
		got, err := runcheck.FindWorkflow(all, name)
		if got != want || (err != nil) != (name == "Job") {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
}

func TestResolveAppliesOnlyToTheConfirmedOccurrence(t *testing.T) {
	f := repairFlags{repair: runs.Repair{Action: runs.Resolve}}
	f.isWorkflow = true
	run := &ops.InspectedRun{Run: ops.Run{State: "running", Step: "poll"},
		Steps: []ops.InspectedStep{{Name: "poll", Occurrence: 1},
			{Name: "poll", Occurrence: 2, Open: true}}}
	why := f.chooseStep(run)
	if got := f.buildRepair(run.Run); why != "" || got.Step != "poll#2" || got.IfStep != "" {
		t.Errorf("got %+v, %q; want the step poll#2", got, why)
	}
}

func TestRetrySaysThatItMayRepeatAnEffect(t *testing.T) {
	for _, c := range []struct {
		action, state    string
		isWorkflow, says bool
	}{
		{runs.Retry, "stuck", true, true},
		{runs.Retry, "running", true, false},
		{runs.Retry, "stuck", false, false},
		{runs.Wake, "stuck", true, false},
	} {
		f := repairFlags{repair: runs.Repair{Action: c.action}}
		f.isWorkflow = c.isWorkflow
		chosen := append(make([]ops.Run, repairsShown), ops.Run{State: c.state})

		question := formatRepairQuestion(&f, chosen)
		if strings.Contains(question, "may have had its effect") != c.says {
			t.Errorf("%+v: the question is:\n%s", c, question)
		}
	}
}
