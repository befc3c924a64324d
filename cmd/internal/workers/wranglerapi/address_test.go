package wranglerapi

import (
	"testing"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestWranglerHidesAStoredWorkerThatIsPublicAgainstItsFile(t *testing.T) {
	for exposed, want := range map[plan.Exposure]plan.WorkersDev{"": plan.WorkersDevOff,
		plan.ExposedAlone: plan.WorkersDevOff, plan.ExposedBefore: plan.WorkersDevOff,
		plan.ExposedOnRequest: ""} {
		w := &workerState{table: new(plan.Table), Worker: &plan.Worker{Exposed: exposed,
			Split: plan.Split{Stable: "a"}, FollowsFile: exposed != plan.ExposedOnRequest}}
		if got := chooseWorkersDev(w, false); got != want {
			t.Errorf("exposed %q: got %q, want %q", exposed, got, want)
		}
	}
}

func TestSameRoutesTakeAllOtherHostsFromAStoredWorker(t *testing.T) {
	for _, c := range []struct {
		hosts, routes []string
		want          bool
	}{
		{[]string{"*", "a.test"}, []string{"a.test/*"}, true},
		{[]string{"a.test"}, []string{"a.test/*"}, false},
		{[]string{"*", "a.test"}, []string{"*/*", "a.test/*"}, false},
		{nil, []string{"*/*"}, false},
		{nil, nil, false},
	} {
		w := &plan.Worker{Hosts: c.hosts, Routes: c.routes, Split: plan.Split{Stable: "a"}}
		if exceedsRoutes(w) != c.want {
			t.Errorf("the hosts %q and the routes %q: want %v", c.hosts, c.routes, c.want)
		}
	}
}
