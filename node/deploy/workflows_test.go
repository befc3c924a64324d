package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

var sampleWorkflow = binding.Binding{Kind: binding.Workflow, Name: "JOB", Target: "job",
	Export: "Job"}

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
