//go:build slow

package workflow_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// anyWorkflow gives every workflow the rig's code.
type anyWorkflow struct{ *rig }

func (a anyWorkflow) FindWorkflow(string) program.Declared { return a.rig.FindWorkflow(class) }

// The runs of the crowds wait for a slow service. They share a Worker with the quiet workflow.
func TestBacklogsHoldUpNoOtherWorkflow(t *testing.T) {
	crowd := slowtest.Pick(300, 9000)
	crowds := []string{"Workflow_crowd", "Workflow_throng"}
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, World: jstest.NewWith(t, js.Config{}, jstest.NewProgram(""))}
		r.deploy(`await step.do("x", once,
			() => event.instanceId === "quiet" || pause(15e3))`)
		table := anyWorkflow{r}
		client := nodetest.Start(t, 1, workflow.NewClass(&workflow.Process{Table: table,
			Triggers: &trigger.Process{Table: table, Run: r.Runtime.Event}})).Client()
		create := func(class, id string) {
			if err := client.Object(class, id).Call(t.Context(), "Create", stores.Write[any]{
				Arg: workflow.Creation{Params: []byte{1}}}, nil); err != nil {
				t.Error(err)
			}
		}
		expectComplete := func(class, id string) {
			s, err := actor.Call[workflow.Status](t.Context(), client.Object(class, id), "Status", true)
			if s.Status != "complete" && !t.Failed() {
				t.Errorf("%s/%s: %s %+v, %v", class, id, s.Status, s.Result, err)
			}
		}
		forCrowds := func(do func(class, id string)) {
			var wg sync.WaitGroup
			for i := range crowd * len(crowds) {
				wg.Go(func() { do(crowds[i/crowd], fmt.Sprint(i)) })
				if i%500 == 0 {
					wg.Wait()
				}
			}
			wg.Wait()
		}
		forCrowds(create)
		time.Sleep(5 * time.Second)
		t.Logf("%d runs are in a step", r.Runtime.Isolates().Instances)
		create(class, "quiet")
		time.Sleep(100 * time.Millisecond)
		expectComplete(class, "quiet")
		time.Sleep(50 * time.Second) // two waves of steps, and the time in which the windows grow
		forCrowds(expectComplete)
		if strings.Contains(r.Log(), "level=ERROR") {
			t.Error("the log has errors")
		}
	})
}
