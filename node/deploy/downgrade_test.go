package deploy

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/deploy/internal/fit"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestWorkflowThatNoLongerRunsLeavesTheWayBackOpen(t *testing.T) {
	var table plan.Table
	apply := func(c plan.Change, wantFormat int) {
		t.Helper()
		c.ID, c.Worker = strings.Repeat("x", int(table.Head.Number+1)), "shop"
		_, err := table.Announce(&c)
		if _, errSwitch := table.Switch(c.ID); err != nil || errSwitch != nil {
			t.Fatal(err, errSwitch)
		}
		if table.Head.Format != wantFormat {
			t.Fatalf("the table has format %d, want %d", table.Head.Format, wantFormat)
		}
	}
	deploy := func(code string, external ...binding.Binding) plan.Change {
		return plan.Change{Kind: plan.KindDeploy, Code: &plan.Code{Manifest: hashOf([]byte(code)),
			Percent: 100, Exports: []string{"Job"}, External: external}}
	}
	job := binding.Binding{Kind: binding.Workflow, Name: "JOB", Target: "job", Export: "Job",
		Props: `{"concurrency":5}`}
	apply(deploy("first"), plan.FirstFormat)
	apply(deploy("second", job), plan.Format)
	if got := fit.ListNewFeatures(table.Workers["shop"]); len(got) != 1 {
		t.Errorf("doctor would name %q", got)
	}
	apply(deploy("third"), plan.BindingFormat)
	if got := fit.ListNewFeatures(table.Workers["shop"]); len(got) != 0 {
		t.Errorf("doctor would still name %q", got)
	}

	values := map[string][]byte{}
	for key, v := range valuesOf(&table) {
		values[key], _ = actor.Marshal(v)
	}
	old, err := decode[plan.Worker](values["worker/shop"])
	binds := func(v plan.Version) bool { return len(v.External) > 0 }
	if err != nil || slices.ContainsFunc(old.Versions, binds) {
		t.Fatalf("an older release finds the versions %+v: %v", old.Versions, err)
	}
	read, err := decodeTable(values)
	ids := func(t *plan.Table) (all []string) {
		for _, v := range t.Workers["shop"].Versions {
			all = append(all, v.ID)
		}
		return all
	}
	if err != nil || !slices.Equal(ids(read), ids(&table)) || read.Workers["shop"].Uploads != nil {
		t.Fatalf("got the versions %v, want %v: %v", ids(read), ids(&table), err)
	}

	table = *read
	apply(plan.Change{Kind: plan.KindRollback}, plan.Format)
}
