package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/slowtest"
	"github.com/ringfence/ringfence/store/restore"
)

func TestRestoreBesideARunningClusterAsks(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	wantAnswer(t, "backup now --server "+n.Listen, 0, "-")

	wantAnswer(t, "restore --data new --from backups", shell.ExitUsage, "pass --yes")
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
	run("token revoke ann" + root)
	run("backup now" + root)
	switchTo(" --at "+point, "the token ann")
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
