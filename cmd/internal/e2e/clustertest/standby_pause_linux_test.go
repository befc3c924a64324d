package clustertest

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestSuspendedSiteRunsNoWork has a virtual machine that is paused during the takeover. Its
// schedule is overdue when it resumes.
func TestSuspendedSiteRunsNoWork(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir := t.TempDir()
	backup := filepath.Join(dir, "backup")
	run := func(args ...string) string {
		o := cmdtest.Run(t, args...)
		if o.Code != 0 {
			t.Fatalf("%s: %s", o.Line, o.Stderr)
		}
		return o.Stdout
	}
	start := func(name string, more ...string) (*cmdtest.Process, string) {
		at, err := local.FreeAddrs(1)
		mustDo(t, err)
		p := cmdtest.Start(t, cmdtest.Command(t.Context(), append([]string{"node", "--data",
			filepath.Join(dir, name), "--listen", at[0].Listen, "--gossip", at[0].Gossip, "--http", "off"},
			more...)...), nil)
		p.AwaitLine(t, "serving at ")
		return p, at[0].Listen
	}

	old, server := start("old", "--shards", "2", "--backup", backup)
	run("backup", "now", "--server", server)
	due := time.Now().Add(20 * time.Second)
	run("call", "BenchTicker/t", "Start", `{"First":20000000000,"Life":3000000000000}`,
		"--server", server)
	mustDo(t, old.Cmd.Process.Signal(syscall.SIGSTOP))
	paused := time.Now()

	run("restore", "--data", filepath.Join(dir, "new"), "--from", backup, "--replace", "--yes")
	_, server = start("new", "--backup", backup)
	run("backup", "now", "--server", server)
	time.Sleep(max(time.Until(due), 16*time.Second-time.Since(paused)) + time.Second)
	mustDo(t, old.Cmd.Process.Signal(syscall.SIGCONT))
	select {
	case <-old.Ended:
	case <-time.After(cmdtest.Patience):
		t.Fatal("the old site still runs")
	}

	run("restore", "--data", filepath.Join(dir, "left"), "--survivors", filepath.Join(dir, "old"),
		"--hold")
	_, server = start("left")
	if got := run("storage", "BenchTicker/t", "--server", server); strings.Contains(got, "late") {
		t.Errorf("the old site has run its schedule:\n%s", got)
	}
	if got := run("restore", "--data", filepath.Join(dir, "next"), "--from", backup,
		"--dry-run"); !strings.Contains(got, "has replaced it") {
		t.Errorf("a restore does not take the successor:\n%s", got)
	}
}
