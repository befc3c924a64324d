package clustertest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/restore"
)

func TestRestoreBesideARunningClusterAsks(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	wantAnswer(t, "backup now --server "+n.Listen, 0, "-")

	wantAnswer(t, "restore --data new --from backups", shell.ExitUsage, "pass --yes")
	wantAnswer(t, "restore --data new --from backups", shell.ExitUsage, "stop the old nodes")
	if _, err := os.Stat("new"); err == nil {
		t.Error("the refusal has left a directory")
	}
	for flag, replaces := range map[string]bool{"--yes": true, "--dry-run": true, "--hold": false,
		"--if-empty": false} {
		var r restore.Report
		cmdtest.Run(t, "restore", "--data", t.TempDir(), "--from", "backups", "--json", flag).
			Decode(t, &r)
		if r.Replaces != replaces {
			t.Errorf("with %s, replaces is %v", flag, r.Replaces)
		}
	}
}

func TestResumeWarnsOfASourceThatDoesNotStandDown(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	flags := []string{"--shards", "2", "--timing", "slow", "--backup", "backups"}
	n := cmdtest.StartNodes(t, 1, flags...)[0]
	server := " --server " + n.Listen
	source, _, _ := strings.Cut(cmdtest.Run(t, "backup", "now", "--server", n.Listen).Stdout, "-")
	start := func(data, url string) {
		t.Helper()
		n.Kill(t)
		n.Args[2] = data
		n.Args[slices.Index(n.Args, "--backup")+1] = url
		n.Start(t)
		n.WaitServing(t)
		wantAnswer(t, "backup now"+server, 0, "-")
	}
	wantNoWarning := func() {
		t.Helper()
		if o := cmdtest.Run(t, "resume", "--yes", "--server", n.Listen); o.Code != 0 || o.Stderr != "" {
			t.Errorf("%+v", o)
		}
	}
	wantAnswer(t, "restore --from backups --hold --data held", 0, "--hold --replace")
	wantAnswer(t, "restore --from backups --hold --data rehearsal", 0, "restored")

	start("held", "backups")
	cmdtest.Eventually(t, "resume warns", func() bool {
		o := cmdtest.Run(t, "resume", "--server", n.Listen)
		return o.Code == shell.ExitUsage && strings.Contains(o.Stderr, "warning: cluster "+source)
	})
	wantAnswer(t, "resume --yes"+server, 0, "resumed everything")

	start("rehearsal", t.TempDir())
	wantNoWarning()
	wantAnswer(t, "restore --from backups --hold --replace --yes --data careful --cluster "+source, 0,
		"The old cluster stands down")
	start("careful", "backups")
	wantNoWarning()
}

func TestRestoreKeepsLaterRevocations(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	backup, l := t.TempDir(), laptop{t, t.TempDir()}
	node, root := startSigningNode(t, "--backup", backup)
	run := func(line string, texts ...string) string {
		t.Helper()
		out, _ := l.run("", "", line, 0, texts...)
		return strings.TrimSpace(out)
	}
	switchTo := func(flags string, notes ...string) string {
		t.Helper()
		node.Kill(t)
		node.Args[2] = filepath.Join(t.TempDir(), "node")
		out := run("restore --yes --from "+backup+" --data "+node.Args[2]+flags, notes...)
		node.Start(t)
		node.WaitServing(t)
		return out
	}

	bare := run("backup now" + root)
	leaked := run("token create leaked --role admin" + root)
	kept := run("token create ann --role admin" + root)
	point := run("backup now" + root)
	run("token revoke leaked" + root)
	run("token revoke admin/bob" + root)
	run("backup now" + root)

	archive := t.TempDir()
	run("backup copy " + backup + " " + archive + " --at " + point)
	run("restore --dry-run --data none --from "+archive, "token revoke leaked")

	if out := switchTo(" --at "+point, "the token leaked", "admin/bob"); strings.Contains(out, "ann") {
		t.Errorf("it warns of a token that was never revoked:\n%s", out)
	}
	l.run("", leaked, "login", shell.ExitError, "was revoked")
	l.run("", kept, "login", 0)

	// Now only the successor has the revocation.
	again := run("backup now" + root)
	run("token revoke ann" + root)
	run("backup now" + root)
	l.run("", "", "restore --if-empty --from "+backup+" --data "+t.TempDir()+" --at "+point,
		shell.ExitError, "restore without --if-empty", "with --cluster and --at")
	switchTo(" --at "+point, "the token ann", "replaces its successor")
	l.run("", kept, "login", shell.ExitError, "was revoked")

	// The refusal's other remedy, which a pod can follow.
	run("backup now" + root)
	successor, _, _ := strings.Cut(again, "-")
	switchTo(" --if-empty --cluster "+successor+" --at "+again, "the token ann")
	l.run("", kept, "login", shell.ExitError, "was revoked")

	switchTo(" --at " + bare) // it has no list yet
	run("token list"+root, "admin/bob")
}

func TestRecoveryRefusesALeftoverRestorePoint(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	server := " --server " + n.Listen
	count := func(want string) string {
		t.Helper()
		wantAnswer(t, "call Counter/n Increment 1"+server, 0, want)
		return strings.TrimSpace(cmdtest.Run(t, "backup", "now", "--server", n.Listen).Stdout)
	}
	recoverInto := func(data, flags string) {
		t.Helper()
		wantAnswer(t, "restore --if-empty --from backups --data "+data+flags, 0, "\nrestored ")
		n.Args[2] = data
		n.Start(t)
		n.WaitServing(t)
	}

	at := " --at " + count("1")
	count("2")
	n.Kill(t)
	recoverInto("second", at)
	count("2")
	second, _, _ := strings.Cut(count("3"), "-")
	n.Kill(t)

	wantAnswer(t, "restore --if-empty --from backups --data second"+at, 0, "not empty")
	wantAnswer(t, "restore --if-empty --from backups --data third"+at, 1, "remove --at")
	wantAnswer(t, "backup prune backups --keep 1d", shell.ExitUsage, "choose one with --cluster")
	wantAnswer(t, "backup prune backups --keep 1d --cluster "+second, 0, second)
	wantAnswer(t, "restore --if-empty --from backups --data third", 1, "choose one with --cluster")
	recoverInto("third", " --cluster "+second)
	count("4")
}
