package deploy

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

var sampleWorkflow = binding.Binding{Kind: binding.Workflow, Name: "JOB", Target: "job",
	Export: "Job"}

func TestWorkflowsAreMissingWhereTheyCannotRun(t *testing.T) {
	current, old := member{Format: plan.Format}, member{Addr: "a", Format: plan.BindingFormat}
	declaredBy := func(worker string) response {
		return response{Table: &plan.Table{Head: plan.Head{Format: plan.Format},
			Workers: map[string]*plan.Worker{worker: {Split: plan.Split{Stable: "v"},
				Versions: []plan.Version{{ID: "v", External: []binding.Binding{sampleWorkflow}}}}}}}
	}
	const kept, missing = "2 map[]", "1 map[JOB:workflows]"
	for i, c := range []struct {
		member member
		list   response
		allow  bool
		export string
		want   string
	}{
		{current, response{}, false, "Job", kept},
		{current, response{}, true, "Job", kept},
		{old, response{}, false, "Job", "at a runs a version before 0.4.0"},
		{current, response{NoPatterns: []string{"gateway g"}}, false, "Job", "--allow-missing"},
		{old, response{}, true, "Job", missing},
		{old, declaredBy("app"), true, "Job", "job needs 0.4.0"},
		// 0.3.0 has deployed these three.
		{current, declaredBy("other"), true, "Job", missing},
		{current, response{}, true, "default", missing},
		{member{Format: plan.Format, Classes: []string{"Workflow_job"}}, response{}, true, "Job",
			missing},
		// The table's owner refuses these two.
		{current, declaredBy("other"), false, "Job", kept},
		{current, declaredBy("app"), true, "default", kept},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := senderFunc(func(string) (*response, error) { return &c.list, nil })
			d := &deployment{asker: asker{sender: s}, members: []member{c.member}}
			u, err := d.fitWorkflows(t.Context(), &Upload{Worker: "app",
				ExportNames: []string{c.export}, External: []binding.Binding{sampleWorkflow,
					{Kind: binding.Queue, Name: "Q", Target: "job"}}}, &Options{AllowMissing: c.allow})
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(len(u.External), u.Missing)
			}
			if !strings.Contains(got, c.want) || (got == missing) != (len(d.result.Warnings) == 1) {
				t.Errorf("case %d: got %q with %q, want %q", i, got, d.result.Warnings, c.want)
			}
		})
	}
}

func TestDryRunChecksWorkflows(t *testing.T) {
	u := &Upload{Worker: "app", ExportNames: []string{"default"}, External: []binding.Binding{
		sampleWorkflow,
		{Kind: binding.Workflow, Name: "FAR", Target: "far", Props: `{"script_name":"back"}`}}}
	_, err := new(Rehearsal).Deploy(u, Options{})
	if !strings.Contains(fmt.Sprint(err), "does not export class Job") {
		t.Errorf("got %v", err)
	}
	warnings, err := new(Rehearsal).Deploy(u, Options{AllowMissing: true})
	if err != nil || !strings.Contains(fmt.Sprint(warnings), "unless the cluster has that") {
		t.Errorf("with --allow-missing: got %q, %v", warnings, err)
	}
}

func TestConcurrencyLimitNeedsNodesThatHonourIt(t *testing.T) {
	current, old := member{Windows: true}, member{Node: "b", Addr: "a"}
	limited := sampleWorkflow
	limited.Props = `{"concurrency":2}`
	for i, c := range []struct {
		members  []member
		workflow binding.Binding
		allow    bool
		want     string
	}{
		{[]member{current, current}, limited, false, "1 map[] []"},
		{[]member{current, old}, sampleWorkflow, false, "1 map[] []"},
		{[]member{current, old}, limited, false, "needs 0.5.0 on all nodes"},
		{[]member{current, old}, limited, true, "0 map[JOB:workflows] [the concurrency.limit"},
		{[]member{current, current, current}, limited, false, "each of the 3 nodes"},
	} {
		d := &deployment{members: c.members}
		u, err := d.fitConcurrency(&Upload{External: []binding.Binding{c.workflow}},
			&Options{AllowMissing: c.allow})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(len(u.External), u.Missing, d.result.Warnings)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
