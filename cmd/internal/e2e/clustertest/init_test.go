package clustertest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// The slow tests of cmd/workers and cmd/ringfence run the projects.

func TestInitLeavesExistingFilesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".git"), 0o755); err != nil {
		t.Fatal(err)
	}
	var created struct{ Files []string }
	cmdtest.Run(t, "init", dir, "--json").Decode(t, &created)
	if !slices.Contains(created.Files, "src/index.js") {
		t.Errorf("created %q", created.Files)
	}
	if file := pagetest.Read(t, filepath.Join(dir, "wrangler.jsonc")); !strings.Contains(file,
		`"code_update_strategy": { "mode": "deferred" }`) {
		t.Errorf("deployments would cut off the project's work:\n%s", file)
	}
	ignore := filepath.Join(dir, ".gitignore") // both kinds of project have one
	before := pagetest.Read(t, ignore)
	cmdtest.Run(t, "init", dir, "--go").Want(t, shell.ExitError, "not empty", "choose a new")
	cmdtest.Run(t, "init", ignore).Want(t, shell.ExitError, "not a directory")
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil || pagetest.Read(t, ignore) != before {
		t.Error("a refused init has changed the directory")
	}
	cmdtest.Run(t, "init", "").Want(t, shell.ExitUsage, "DIR is empty")
	cmdtest.Run(t, "init").Want(t, shell.ExitUsage, "init DIR")
}

func TestInitPrintsAPathForTheShell(t *testing.T) {
	t.Parallel()
	o := cmdtest.Run(t, "init", filepath.Join(t.TempDir(), "new", "Ann's $shop"))
	o.Want(t, 0)
	line := strings.Join(pagetest.FindAll(`(?m)^  (cd .*)`, o.Stdout), "") +
		" && cat wrangler.jsonc"
	out, err := exec.Command("sh", "-c", line).CombinedOutput()
	if !strings.Contains(string(out), `"name": "ann-s-shop"`) {
		t.Errorf("%s: %v\n%s", line, err, out)
	}
}
