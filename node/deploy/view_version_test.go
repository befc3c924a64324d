package deploy

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestVersionOfAnObjectIsTheOneThatRunsIt(t *testing.T) {
	f := NewFollower(nil)
	want := func(class, key, version string) {
		t.Helper()
		if got := f.VersionOf(actor.ID{Class: class, Key: key}); got != version {
			t.Errorf("%s/%s runs %q, want %q", class, key, got, version)
		}
	}
	want("Room", "a", "")

	external := []binding.Binding{sampleWorkflow, {Kind: binding.Consumer, Target: "mail"}}
	app := &route{split: plan.Split{Stable: "old", Next: "new", Percent: 50},
		stable: &program.Program{Worker: "app", Version: "old", External: external},
		next:   &program.Program{Worker: "app", Version: "new", External: external}}
	other := &route{stable: &program.Program{Worker: "admin", Version: "other"}}
	f.view.Store(&view{classes: map[string]*route{"Room": app, "Desk": other},
		stable:   []*program.Program{other.stable, app.stable},
		declared: mapWorkflows(map[string]*route{"app": app, "admin": other})})

	want("Desk", "a", "other")
	want(binding.NameWorkflowClass("job"), "a", "old")
	want(binding.ClassCron, "app", "old")
	want(binding.ClassQueue, "mail", "old")
	want(binding.ClassQueue, "app", "")
	want(binding.ClassD1, "app", "")
	for i := range 20 {
		if key := fmt.Sprint(i); app.split.TakesNext(plan.Bucket("Room", key)) {
			want("Room", key, "new")
		} else {
			want("Room", key, "old")
		}
	}
}
