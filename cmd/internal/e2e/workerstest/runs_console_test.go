//go:build slow

package workerstest

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestConsoleRepairsTheRunsOfAWorkflowInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	u, j := user{browser.Start(t)}, deployJobs(t, false)
	j.create("both-1", "fail-1", "fail-2", "wait-1")
	j.answers("", "/pause/wait-1", "ok")
	console := "http://" + j.All[0].HTTP + "/ui/"
	u.Do(chromedp.Navigate(console))
	u.shows("main", "2 runs of Workflow_my_job are stuck")
	u.click("[data-page=objects]")
	u.click(`a[href="#/objects/Workflow_my_job"]`)
	u.shows(".to-runs", "2 stuck runs")
	u.click(".to-runs a")
	u.shows(".run-list", "4 runs (2 stuck, 1 paused, 1 running)")
	u.shows(".run-list", "<img src=x>")
	u.Until(`!document.querySelector("main img, main i, [name=version]")`)

	u.click(`.matches a[href$="both-1"]`)
	u.shows(".flow", "<i>vote</i>#2")
	u.shows(".flow", "within outer")
	u.click("[name=resolve]")
	u.Do(chromedp.Focus("[name=open]"), chromedp.KeyEvent("n"))
	u.Until(`document.querySelector("[name=open]").value === "nap#1"`)
	u.Until(`!document.querySelector("main i")`)
	u.Picture("RINGFENCE_RUN_PICTURE")
	u.click(".repair .main")
	u.shows(".flow", "after an operator's resolve")
	j.does("inspect", "Job/both-1").says("nap +done.*operator's resolve")

	u.Do(chromedp.Navigate(console + "#/runs/Workflow_my_job?state=paused"))
	u.shows(".run-list", "1 run (1 paused)")
	u.click("[name=cancel]")
	u.shows(".offer", "is terminated, and its rollbacks begin")
	u.click(".repair .main")
	j.awaitOutput("wait-1 +terminated", "runs", "Job")
	u.Do(chromedp.Navigate(console + "#/runs/Workflow_my_job?state=terminated"))
	u.click(`.matches a[href$="wait-1"]`)
	u.shows(".flow", "abandoned")
	u.shows(".flow", "Rollbacks")

	j.bank.open()
	u.Do(chromedp.Navigate(console + "#/runs/Workflow_my_job?state=stuck"))
	u.shows(".run-list", "2 runs (2 stuck)")
	u.click("[name=retry]")
	u.click(".repair .main")
	u.shows(".repair", "Accepted by 2 of 2 runs")
	j.awaitOutput(`\(2 failed\)`, "runs", "Job", "--state", "failed")
}
