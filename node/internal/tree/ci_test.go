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
step_quick() { echo ran:quick; }
step_a() { [ ! -e a/broken ]; echo ran:a; }
step_c() { [ ! -e c/no-tool ] || exit 77; echo ran:c; }
step_slow() { echo "ran:slow$*"; }
packages_slow() { printf '%s\n' a b c; }
always quick ''
each slow ''
when a '' a '*.yml'
when c '' c
second_lane=(c)
main "$@"`

// threePackages makes a module in which b imports a, and the test of c imports b and reads a page.
const threePackages = `git init -q; mkdir a b c; echo 'module m' >go.mod
echo 'package a' >a/a.go; touch a/guide.md
echo 'package b; import _ "m/a"' >b/b.go
echo 'package c; import _ "m/b"; const page = "../a/guide.md"' >c/c_test.go
commit; git branch first; `

// TestRunnerChoosesSteps runs .ci/runner.sh in a small repository, through a series of changes.
func TestRunnerChoosesSteps(t *testing.T) {
	repo := t.TempDir()
	env := append(os.Environ(), "CI_BASE=", "SCRIPT="+script,
		"RUNNER="+filepath.Join(root(t), ".ci/runner.sh"))
	const functions = `run() { bash -c "$SCRIPT" run "$@"; }
commit() { git add -A && git -c user.name=t -c user.email=t@example.com commit -qm t; }
`
	const all = "quick slow./a ./b ./c a c"
	for _, c := range []struct {
		what, line string
		code       int
		ran, says  string
	}{
		{"a commit without a parent", threePackages + "run due", 0, all, ""},
		{"nothing has changed", "CI_BASE=HEAD run due", 0, "quick", ""},
		{"an unknown step", "run quick quack", 2, "", `unknown step "quack"`},
		{"all beside a step", "run all quick", 2, "", "all must stand alone"},
		{"an unknown base", "CI_BASE=nowhere run", 2, "", "CI_BASE=nowhere"},
		{"a new file below a package", "mkdir a/js; touch a/js/é.js; CI_BASE=HEAD run", 0,
			"quick slow./a", ""},
		{"importers are due", "commit; run due", 0, all, ""},
		{"a pass is not remembered", "run due", 0, all, ""},
		{"imported packages are not due", "echo >>b/b.go; commit; run due", 0,
			"quick slow./b ./c c", ""},
		{"the list runs nothing", "run list", 0, "", "a           not due"},
		{"the upstream is the base", "git branch -qu first; run; git branch --unset-upstream", 0,
			"quick slow./a ./b", ""},
		{"a page", "echo >>a/guide.md; commit; run due", 0, "quick slow./c c", ""},
		{"a pattern", "touch x.yml; commit; run due", 0, "quick a", ""},
		{"all steps", "run all", 0, all, "4 passed, 0 failed"},
		{"go.mod", "echo >>go.mod; commit; run due", 0, all, ""},
		{"a step whose first command fails", "touch a/broken; run a c", 1, "c", "failed: a"},
		{"a step that cannot run", "mv a/broken c/no-tool; run all", 1, "quick slow./a ./b ./c a",
			"failed: c"},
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
