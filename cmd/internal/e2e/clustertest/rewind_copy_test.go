package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Trip/1 is stuck at its refund, which each run that acts pays once.
func TestCopyOfARunActsOnlyWhenItIsNamed(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	bank, _ := filepath.Abs("bank")
	t.Setenv(bankEnv, bank)
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	run := func(line string) string {
		o := cmdtest.Run(t, append(strings.Fields(line), "--server", n.Listen)...)
		return o.Stdout + o.Stderr
	}
	want := func(line string, texts ...string) {
		t.Helper()
		got := run(line)
		for _, text := range texts {
			if !strings.Contains(got, text) {
				t.Fatalf("%s: want %q in\n%s", line, text, got)
			}
		}
	}
	await := func(line, text string) {
		t.Helper()
		cmdtest.Eventually(t, line+" shows "+text, func() bool {
			return strings.Contains(run(line),
				text)
		})
	}
	const release = " resume Trip/look\n"
	wantCopyHeld := func() {
		t.Helper()
		want("resume --dry-run", release)
		want("resume Trip --yes --shift", release)
		want("resume --yes", release)
		want("resume --yes --json", `"Trip/look"`)
		await("runs Trip", "(held copy)")
		want("runs Trip --json", `"held": true`, `"copy": true`)
	}
	run("call Trip/1 Start 1")
	await("runs Trip --state stuck", "Trip/1")
	want("rewind Trip/1 --as look --at "+run("backup now"), "runs lists it")
	wantCopyHeld()
	want("inspect Trip/look", "a copy from rewind --as")
	want("objects Trip --long", "(held copy)")
	want("doctor", "resume CLASS/KEY")

	if err := os.Mkdir(bank, 0o700); err != nil {
		t.Fatal(err)
	}
	want("runs retry Trip --yes", "accepted by 1 of 1 run", "left out Trip/look")
	await("runs Trip --state failed", "Trip/1")
	want("runs retry Trip/look --yes", "accepted by 1 of 1 run")
	wantCopyHeld()

	want("backup now", "-")
	n.Kill(t)
	n.Args[2] = "new"
	wantAnswer(t, "restore --data new --from backups --hold --shards 2", 0, "restored")
	n.Start(t)
	n.WaitServing(t)
	await("runs Trip", "failed (held)")
	wantCopyHeld()

	for _, flags := range []string{"", "--hold"} {
		want("export Trip --out export"+flags, "2 objects")
		run("delete Trip/look --yes")
		want("import --replace export"+flags+" "+flags, "2 objects")
		wantCopyHeld()
	}
	if refunds, _ := os.ReadDir(bank); len(refunds) != 1 {
		t.Fatalf("%d refunds before the copy is resumed, want 1", len(refunds))
	}
	want(release+"--yes", "resumed Trip/look")
	await("runs Trip --state failed", "Trip/look")
	want("resume", "nothing is held\n")
}
