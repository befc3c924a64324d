//go:build slow

package workerstest

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestStepWithoutRetriesAwaitsTheOperator(t *testing.T) {
	slowtest.Step(t, "workflows")
	testSingleAttempts(t, "quickjs")
}

func TestStepWithoutRetriesAwaitsTheOperatorOnV8(t *testing.T) {
	slowtest.Step(t, "workflows-v8")
	findNodeJS(t)
	testSingleAttempts(t, "v8")
}

// The first pass after a kill runs on probation, which is no reason to suspend it.
func TestStepThatBeginsAfterAKillFinishesItsNestedWait(t *testing.T) {
	slowtest.Step(t, "workflows")
	const body = `await step.do("cut", async ({ attempt }) => {
      if (attempt === 1) return tell("cut").then(() => scheduler.wait(300e3))
      await (await tell("ask")).text()
      await step.sleep("short", 500)
    })`
	j := startSagas(t, "quickjs", 1, body, func(http.ResponseWriter, *http.Request) {})
	j.post(1, "create", map[string]any{"shop": j.shop})
	j.awaitEffects("/cut/", 1)

	j.All[0].Kill()
	j.start(j.All[0])
	j.awaitComplete(1)
	if _, repeated := j.count("/"); repeated > 0 {
		t.Errorf("%d effects were repeated", repeated)
	}
}

const chargeAndWait = `await step.do("charge", once, async () => {
      await (await tell("charge")).text()
      await step.waitForEvent("go", { type: "go" })
    }, { rollback: () => tell("refund").then(() => {}) })`

func testSingleAttempts(t *testing.T, engine string) {
	const runs = 2
	j := startSagas(t, engine, 1, chargeAndWait, func(http.ResponseWriter, *http.Request) {})
	node := j.All[0]
	awaitStuck := func() (objects []string) {
		cmdtest.EventuallyWithin(t, patience, "the runs are stuck", func() bool {
			listed := j.does("runs", "job", "--state", "stuck", "--json").out
			objects = regexp.MustCompile(`Workflow_job/[^"]+`).FindAllString(listed, -1)
			return len(objects) == runs
		})
		return objects
	}

	j.post(runs, "create", map[string]any{"shop": j.shop})
	j.awaitEffects("/charge/", runs)
	node.Kill()
	j.start(node)
	awaitStuck()

	j.does("runs", "retry", "job", "--state", "stuck", "--yes")
	cmdtest.EventuallyWithin(t, patience, "the steps have run again", func() bool {
		_, repeated := j.count("/charge/")
		return repeated == runs
	})
	j.stop(node)
	j.start(node)
	objects := awaitStuck()

	j.refuses("doctor").says(objects[0], "2 runs of Workflow_job are stuck", `has\s+no\s+retries`)
	if shown := j.does("inspect", objects[0], "--json").out; strings.Contains(shown, `"2200-`) {
		t.Errorf("inspect promises another attempt:\n%s", shown)
	}

	j.does("runs", "resolve", objects[0], "--step", "charge", "--yes")
	j.does("runs", "retry", objects[1], "--yes")
	j.post(runs, "send", nil)
	j.awaitComplete(runs)
	if distinct, repeated := j.count("/"); distinct != runs || repeated != runs+1 {
		t.Errorf("got %d effects and %d repetitions, want %d and %d", distinct, repeated, runs, runs+1)
	}
}
