//go:build slow

package workerstest

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

func enableBackup(o *local.Options) { o.Backup = true }

func (j jobs) wantCalls(path string, want int) {
	j.t.Helper()
	if got := j.bank.count(path); got != want {
		j.t.Errorf("the bank has got %s %d times, want %d", path, got, want)
	}
}

func TestHeldRestoreRunsNoWorkflowAndResumeShiftsItsWaits(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false, enableBackup)
	j.create("wait-1", "wait-2", "flaky-1")
	due := j.inspectRun("wait-2").Steps[1].Due
	point := strings.TrimSpace(j.does("backup", "now").out)
	saved := time.Now()
	j.create("wait-late")
	j.answers("", "/send/wait-1", "ok")
	j.awaitOutput("wait-1 +done", "runs", "Job")
	check(t, j.Kill())

	dir := t.TempDir()
	out, err := program(t, dir, "restore", "--data", "node1", "--shards", "3", "--timing", "slow",
		"--from", filepath.Join(j.Dir, "backup"), "--at", point, "--hold").CombinedOutput()
	if err != nil {
		t.Fatalf("cannot restore: %v\n%s", err, out)
	}
	j.cluster = startCluster(t, j.project, 1, false, "slow", allowBank(j.url),
		func(o *local.Options) { o.Dir = dir })
	j.does("runs", "Job").says(`wait-1 +running \(held\) +packed`).lacks("wait-late")
	j.answers("", "/kv/wait-1", "charged")
	j.answers("", "/kv/wait-late", "")

	// Each of these would begin a step. The one run that is resumed shows that there was time.
	j.bank.open()
	j.answers("", "/send/wait-1", "ok")
	j.answers("", "/create/wait-new", "ok")
	j.does("runs", "retry", "Job/flaky-1", "--yes")
	j.answers("", "/create/wait-witness", "ok")
	j.does("resume", "Workflow_my_job/wait-witness", "--yes")
	j.awaitOutput("packed +waiting", "inspect", "Job/wait-witness")
	j.wantCalls("/ship/wait-1", 1)
	j.wantCalls("/ship/flaky-1", 1)
	j.wantCalls("/charge/wait-new", 0)

	lost := time.Since(saved)
	j.does("resume", "--shift", "--yes")
	if shift := j.inspectRun("wait-2").Steps[1].Due.Sub(due); shift < lost-time.Second ||
		shift > time.Since(saved)+patience {
		t.Errorf("the wait has moved by %v, want about %v", shift, lost)
	}
	j.awaitOutput(`(?s)flaky-1 +done.*wait-1 +done.*wait-new +running +packed`, "runs", "Job")
	j.wantCalls("/charge/wait-1", 1)
	j.wantCalls("/ship/wait-1", 2)
}

func TestDataToolsCoverTheRunsOfAWorkflow(t *testing.T) {
	t.Parallel()
	j := deployJobs(t, false, enableBackup)
	const run = "Workflow_my_job/wait-1"
	tail := start(t, j.project, append([]string{"tail", run}, j.flags...)...)
	lines := start(t, j.project, append([]string{"tail", "jobs"}, j.flags...)...)
	tail.find("following node")
	lines.find("following node")
	j.create("wait-1", "fail-1")
	j.does("export", "--out", "all.jsonl")
	point := strings.TrimSpace(j.does("backup", "now").out)
	j.answers("", "/send/wait-1", "ok")
	j.awaitOutput("wait-1 +done", "runs", "Job")
	tail.find(`(?s)wait-1 charge ok.*wait-1 Send ok.*wait-1 ship ok.*wait-1 done ok`)
	lines.find("has charged wait-1")

	j.does("rewind", run, "--at", point, "--yes")
	j.does("runs", "Job").says("wait-1 +running +packed")
	j.answers("", "/send/wait-1", "ok")
	j.awaitOutput("wait-1 +done", "runs", "Job")
	j.wantCalls("/charge/wait-1", 1)
	j.wantCalls("/ship/wait-1", 2)
	j.does("rewind", run, "--at", point, "--as", "wait-copy")
	j.does("runs", "Job").says(`wait-copy +running \(held copy\)`)

	// A deleted run leaves nothing behind, not even from an attempt that never ends.
	j.does("delete", run, "--yes")
	j.answers("", "/create/long-1", "ok")
	cmdtest.EventuallyWithin(t, patience, "the attempt",
		func() bool { return j.bank.count("/charge/long-1") > 0 })
	j.does("delete", "Workflow_my_job/long-1", "--yes")
	cmdtest.EventuallyWithin(t, patience, "the end of the attempt",
		func() bool { return strings.HasSuffix(j.bank.describe(), "] 1") })
	j.does("runs", "Job").lacks("wait-1|long-1")
	j.does("objects", "Workflow_my_job").lacks("wait-1|long-1")
	j.wantCalls("/charge/long-1", 1)
	j.wantCalls("/refund/long-1", 0)
	j.create("wait-1")
	j.wantCalls("/charge/wait-1", 2)
	check(t, j.Kill())

	j.cluster = startCluster(t, j.project, 1, false, "slow", allowBank(j.url))
	j.does("import", "all.jsonl")
	j.does("deploy")
	j.does("runs", "Job").says("fail-1 +stuck +charge", "wait-1 +running +packed")
	j.answers("", "/send/wait-1", "ok")
	j.awaitOutput("wait-1 +done", "runs", "Job")
	j.wantCalls("/charge/wait-1", 2)
	j.wantCalls("/ship/wait-1", 3)
}
