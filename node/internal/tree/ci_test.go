//go:build slow && linux

package tree

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// script declares steps as .ci/run does. Each prints its name.
const script = `set -euo pipefail
. "$RUNNER"
release=first
step_quick() { echo ran:quick; }
step_a() { [ ! -e a/broken ]; echo ran:a; }
step_long() { echo ran:long; }
step_parts() { echo "ran:parts$*"; }
packages_parts() { echo 'parts-a 1 a a'; echo 'parts-b 1 b b a'; }
always quick ''
when a 1 '' a
when long 5000 '' b
each parts ''
main "$@"`

// TestRunnerChoosesSteps runs .ci/runner.sh in a small repository, through a series of changes.
func TestRunnerChoosesSteps(t *testing.T) {
	repo := t.TempDir()
	env := append(os.Environ(), "XDG_CACHE_HOME="+t.TempDir(), "CI_BASE=", "CI_BUDGET=",
		"SCRIPT="+script, "RUNNER="+filepath.Join(root(t), ".ci/runner.sh"))
	const functions = `run() { bash -c "$SCRIPT" run "$@"; }
commit() { git add -A && git -c user.name=t -c user.email=t@example.com commit -qm t; }
`
	for _, c := range []struct {
		what, line string
		code       int
		ran, says  string
	}{
		{"nothing has changed since the release",
			"git init -q; mkdir a b; touch a/x b/x; commit; git tag first; run", 0, "quick", ""},
		{"an unknown step", "run quick quack", 2, "", `unknown step "quack"`},
		{"all beside a step", "run all quick", 2, "", "all must stand alone"},
		{"an unknown base", "CI_BASE=nowhere run", 2, "", "CI_BASE=nowhere"},
		{"a new file", "touch a/y; run", 0, "quick a parts./a ./b", ""},
		{"a pass with uncommitted files is not remembered", "commit; run", 0,
			"quick a parts./a ./b", ""},
		{"a pass is remembered", "run", 0, "quick", ""},
		{"a base by name", "CI_BASE=first run", 0, "quick a parts./a ./b", ""},
		{"a step that does not fit", "touch b/y; commit; run", 0, "quick parts./b",
			"due, but not run: long"},
		{"it stays due", "run", 0, "quick", "due, but not run: long"},
		{"all steps", "run all", 0, "quick a long parts./a ./b", "4 passed, 0 failed, 0 skipped"},
		{"a step whose first command fails", "touch a/broken; commit; run", 1,
			"quick parts./a ./b", "failed: a"},
		{"it stays due", "run", 1, "quick", "failed: a"},
	} {
		sh := exec.Command("bash", "-c", functions+c.line)
		sh.Dir, sh.Env = repo, env
		out, _ := sh.CombinedOutput() // the exit code is checked below
		var ran []string
		for line := range strings.Lines(string(out)) {
			if name, ok := strings.CutPrefix(strings.TrimSpace(line), "ran:"); ok {
				ran = append(ran, name)
			}
		}
		if sh.ProcessState.ExitCode() != c.code || strings.Join(ran, " ") != c.ran ||
			!strings.Contains(string(out), c.says) {
			t.Fatalf("%s: exit code %d, and %q ran; want %d, %q and the text %q\n%s", c.what,
				sh.ProcessState.ExitCode(), ran, c.code, c.ran, c.says, out)
		}
	}
}
