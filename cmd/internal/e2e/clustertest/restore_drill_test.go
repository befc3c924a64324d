package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestRestoreTestBesideTheBackupIsPassedOverUntilItIsResumed(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	server := " --server " + n.Listen
	want := func(line string, code int, text string) {
		t.Helper()
		wantAnswer(t, line, code, text)
	}
	switchTo := func(data string) {
		want("backup now"+server, 0, "-")
		n.Kill(t)
		n.Args[2] = data
		n.Start(t)
		n.WaitServing(t)
		want("backup now"+server, 0, "-")
	}
	production := n.Args[2]
	want("call Counter/n Increment 500"+server, 0, "500")
	want("backup now"+server, 0, "-")
	want("restore --data test --from backups --hold", 0, "omit --backup")
	want("call Counter/n Increment 1"+server, 0, "501")
	switchTo("test")
	want("call Counter/n Get"+server, 0, "500")
	test, _, _ := strings.Cut(cmdtest.Run(t, "backup", "now", "--server", n.Listen).Stdout, "-")
	const passed = "as a restore test"
	for _, line := range []string{"backup copy backups archive", "backup list backups",
		"restore --if-empty --data new --from backups",
		"restore --dry-run --data none --from backups --at now"} {
		want(line, 0, passed)
	}
	switchTo("new")
	want("call Counter/n Get"+server, 0, "501")
	want("backup copy backups archive", 0, "was restored from its last restore point")

	switchTo("test")
	want("resume Counter --yes"+server, 0, "resumed")
	switchTo(production)
	want("backup copy backups archive", 1, "choose one with --cluster")
	diagnose := func() string { return cmdtest.Run(t, "doctor", "--server", n.Listen).Stdout }
	cmdtest.Eventually(t, "doctor reports it", func() bool {
		return strings.Contains(diagnose(),
			test)
	})

	// The remedy: only the directory of this cluster stays.
	own, _, _ := strings.Cut(cmdtest.Run(t, "backup", "now", "--server", n.Listen).Stdout, "-")
	dirs, _ := filepath.Glob("backups/*")
	for _, dir := range dirs {
		if name := filepath.Base(dir); !strings.HasPrefix(name, own) {
			if err := os.Rename(dir, name); err != nil {
				t.Fatal(err)
			}
		}
	}
	cmdtest.Eventually(t, "doctor is content", func() bool {
		return !strings.Contains(diagnose(),
			test)
	})
	want("backup copy backups archive", 0, "was copied")
}

// Beside an idle source, a restore test looks like the recovery that succeeds it.
func TestChangesOfARestoreTestAreNotArchived(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	server := " --server " + n.Listen
	want := func(line string, code int, text string) {
		t.Helper()
		wantAnswer(t, line, code, text)
	}
	want("call Counter/n Increment 5"+server, 0, "5")
	source, _, _ := strings.Cut(cmdtest.Run(t, "backup", "now", "--server", n.Listen).Stdout, "-")
	n.Kill(t)
	want("restore --data test --from backups --hold", 0, "omit --backup")
	n.Args[2] = "test"
	n.Start(t)
	n.WaitServing(t)
	want("backup now"+server, 0, "-")
	want("backup copy backups unchanged", 0, "was copied")

	want("call Counter/n Increment 1"+server, 0, "6")
	want("backup now"+server, 0, "-")
	want("backup copy backups archive", 1, "name one with --cluster")
	want("backup copy backups archive --cluster "+source, 0, source)

	want("resume --yes"+server, 0, "resumed") // so it was a recovery
	want("backup now"+server, 0, "-")
	want("backup copy backups recovered", 0, "was restored from its last restore point")
}
