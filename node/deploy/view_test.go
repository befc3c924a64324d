package deploy

import (
	"net/http/httptest"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestPrivateWorkerIsFoundOnlyByName(t *testing.T) {
	w := &plan.Worker{Name: "back", Private: true,
		Split:    plan.Split{Stable: "a", Next: "b", Percent: 50},
		Versions: []plan.Version{{ID: "a", Manifest: "a"}, {ID: "b", Manifest: "b"}}}
	programs := map[programKey]*program.Program{}
	for _, v := range w.Running() {
		programs[keyOf(w, v, plan.Names{})] = &program.Program{Version: v.ID}
	}
	f := NewFollower(nil)
	f.view.Store(newView(&plan.Table{Workers: map[string]*plan.Worker{"back": w,
		"secrets": {Name: "secrets"}}}, programs))
	if f.Pick(httptest.NewRequest("GET", "/", nil)) != nil {
		t.Error("the web port reaches it")
	}
	if f.ForWorker("absent", "") != nil || f.ForWorker("secrets", "") != nil {
		t.Error("a Worker without a version has a Program")
	}
	for key, want := range map[string]int{"": 2, "ann": 1} {
		seen := map[string]bool{}
		for range 100 {
			seen[f.ForWorker("back", key).Version] = true
		}
		if len(seen) != want {
			t.Errorf("the version key %q gets %v", key, seen)
		}
	}
}
