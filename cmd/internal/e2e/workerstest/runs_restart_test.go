//go:build slow

package workerstest

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestRunsRestartsTheRunsOfAWorkflow(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false)
	j.bank.open()
	j.create("wait-1")
	j.does("runs", "cancel", "my-job/wait-1", "--yes")
	j.answers("", "/create/wait-2/1", "ok") // its wait times out
	j.awaitOutput(`\(1 failed, 1 terminated\)`, "runs", "my-job")

	j.refuses("runs", "retry", "my-job/wait-2", "--yes").says("runs restart")
	j.does("runs", "restart", "my-job", "--yes").says("accepted by 1 of 1", "idempotency keys")
	j.awaitOutput("failed at .*after 1 restart", "inspect", "my-job/wait-2")
	j.readMetrics().says(`started_total.*my_job"\} 3`, `my_job",end="failed"\} 2`)

	args := append([]string{"__complete", "runs", "restart"}, j.flags...)
	args = append(args, "Workflow_my_job/wait-1", "--from", "")
	out, err := program(t, j.project, args...).Output()
	check(t, err)
	ran{t: t, out: string(out)}.says("^charge\npacked\n:")

	j.refuses("runs", "restart", "my-job/wait-1", "--from", "packed", "--yes").
		says(`restart it from "charge"`)
	j.does("runs", "restart", "my-job", "--state", "terminated", "--from", "charge", "--yes")
	j.answers("", "/send/wait-1", "ok")
	j.awaitOutput("wait-1 +done", "runs", "my-job")
	ran{t: t, out: j.bank.describe()}.says("/charge/wait-1:2 ", "/refund/wait-1:1 ",
		"/ship/wait-1:1")
}

func TestConsoleRestartsTheRunOfAWorkflowInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	u, j := user{browser.Start(t)}, deployJobs(t, false)
	j.create("both-1")
	j.does("runs", "cancel", "my-job/both-1", "--yes")
	u.Do(chromedp.Navigate("http://" + j.All[0].HTTP + "/ui/#/object/Workflow_my_job/both-1"))
	u.shows(".flow .state", "terminated")

	u.click("[name=restart]")
	u.Until(`[...document.querySelector("[name=from]").options].map(o => o.text).join() ===
		"the beginning,charge,<i>vote</i>,<i>vote</i>#2,outer,nap"`)
	u.Do(chromedp.Focus("[name=from]"), chromedp.KeyEvent("n"))
	u.Picture("RINGFENCE_RESTART_PICTURE")
	u.click(".repair .main")
	u.shows(".repair", `restart it from "charge"`)

	u.click("[name=restart]")
	u.Do(chromedp.Focus("[name=from]"), chromedp.KeyEvent("c"))
	u.click(".repair .main")
	u.shows(".flow .state", "after 1 restart")
	j.awaitOutput("outer +done", "inspect", "my-job/both-1")
	ran{t: t, out: j.bank.describe()}.says("/charge/both-1:2 ")
}
