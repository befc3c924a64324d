//go:build slow && linux

package tree

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// script declares steps as .ci/run does. Each prints its name. Files in .cache, which git ignores,
// make a step fail, interrupt the run, edit the tree, or advance the clock.
const script = `set -euo pipefail
. "$RUNNER"
prepare() { mkdir -p .cache; [ ! -e .cache/late ] || SECONDS=86400; }
step_quick() { [ ! -e .cache/edit ] || touch edited; echo ran:quick; }
step_a() { [ ! -e .cache/broken ]; echo ran:a; }
step_c() {
  [ ! -e .cache/no-tool ] || exit 77
  [ ! -e .cache/interrupt ] || { kill $$; exit 143; }
  echo ran:c
}
step_slow() { echo "ran:slow$*"; }
packages_slow() { printf '%s\n' a b c; }
step_sized() { echo "ran:$size"; }
step_soak() { echo "ran:soak-$size$*"; }
packages_soak() { printf '%s\n' a b; }
in_lists all
always quick ''
each slow ''
extra a ''
extra c ''
in_lists all long
extra sized ''
in_lists long
split soak ''
main "$@"`

// threePackages makes a module in which b imports a, and the test of c imports b.
// b has a part of its own below it.
const threePackages = `git init -q; mkdir a b b/part c; echo 'module m' >go.mod
echo .cache >.gitignore
echo 'package a' >a/a.go; touch a/guide.md
echo 'package part' >b/part/part.go
echo 'package b; import (_ "m/a"; _ "m/b/part")' >b/b.go
echo 'package c; import _ "m/b"' >c/c_test.go
commit; git branch first; `

const allSteps = "quick slow./a ./b ./c a c quick"

func TestRunnerChoosesSteps(t *testing.T) {
	followRuns(t, script, "rm -rf .cache; ", []ciRun{
		{"a commit without a parent", threePackages + "run", 0, "quick slow./a ./b ./c", ""},
		{"nothing has changed", "CI_BASE=HEAD run", 0, "quick", ""},
		{"an unknown step", "run quick quack", 2, "", `unknown step "quack"`},
		{"all beside a step", "run all quick", 2, "", "all must stand alone"},
		{"an unknown base", "CI_BASE=nowhere run", 2, "", "CI_BASE=nowhere"},
		{"an unknown size", "SIZE=huge run sized", 2, "", `unknown SIZE "huge"`},
		{"a new file below a package", "mkdir a/js; touch a/js/é.js; CI_BASE=HEAD run", 0,
			"quick slow./a ./b", ""},
		{"importers are tested", "commit; run", 0, "quick slow./a ./b", ""},
		{"imported packages are not", "echo >>b/b.go; commit; run", 0, "quick slow./b ./c", ""},
		{"the list runs nothing", "run list", 0, "", "a            all      extra"},
		{"the upstream is the base", "git branch -qu first; run; git branch --unset-upstream", 0,
			"quick slow./a ./b ./c", ""},
		{"a part is tested from outside", "echo >>b/part/part.go; commit; run", 0,
			"quick slow./b ./c", ""},
		{"a test has no users", "echo 'package b' >b/b_test.go; commit; run", 0, "quick slow./b", ""},
		{"a page", "echo >>a/guide.md; commit; run", 0, "quick", ""},
		{"the list all", "run all", 0, allSteps, "5 passed, 0 failed"},
		{"the list long", "run long", 0, "long soak-long./a soak-long./b", "3 passed, 0 failed"},
		{"a step at its large size", "SIZE=long run sized", 0, "long", ""},
		{"go.mod", "echo >>go.mod; commit; run", 0, "quick slow./a ./b ./c", ""},
		{"a step whose first command fails", "flag broken; run a c", 1, "c", "failed: a"},
		{"a step that cannot run", "flag no-tool; run all", 1, "quick slow./a ./b ./c a quick",
			"failed: c"},
	})
}

func TestRunnerContinuesAndRetriesNothing(t *testing.T) {
	followRuns(t, script, "rm -f .cache/{broken,interrupt,edit}; ", []ciRun{
		{"an interruption", threePackages + "flag broken; flag interrupt; run all", 130,
			"quick slow./a ./b ./c", ""},
		{"the run continues", "run all", 1, "c quick", "failed: a\n4 passed, 1 failed"},
		{"a named step runs again", "run a", 0, "a", ""},
		{"its failure stays", "run all", 1, "", "failed: a"},
		{"another size has no record", "run long", 0, "long soak-long./a soak-long./b", ""},
		{"a changed tree uses no record", "echo >>c/c_test.go; run all", 0, allSteps, ""},
		{"and leaves none", "run all", 0, allSteps, "no result is recorded"},
		{"an edit during the run", "commit; flag edit; run", 0, "quick slow./c", ""},
		{"leaves none either", "rm edited; run", 0, "quick slow./c", ""},
		{"some packages do not stand for all", "run all", 0, "slow./a ./b ./c a c quick", ""},
		{"a slow machine does the same work", "echo >>c/c_test.go; commit; flag late; run", 0,
			"quick slow./c", "all of these do:\n  quick\n  slow ./c\n"},
	})
}

// watchingSteps has a step of long that watches a folder and a page.
const watchingSteps = `set -euo pipefail
. "$RUNNER"
prepare() { :; }
step_quick() { echo ran:quick; }
step_chart() { echo ran:chart; }
files_chart() { printf '%s\n' 'c/*' a/guide.md; }
in_lists all long
always quick ''
in_lists long
watch chart ''
main "$@"`

func TestPlainRunTakesAStepOnlyIfItsFilesAreEdited(t *testing.T) {
	const imports = `printf 'package c\n\nimport (\n\t_ "m/a"\n)\n' >c/c.go; `
	followRuns(t, watchingSteps, "rm -rf .cache; ", []ciRun{
		{"another file", threePackages + "echo >>a/a.go; commit; run", 0, "quick", ""},
		{"go.mod", "echo >>go.mod; commit; run", 0, "quick", ""},
		{"a new file", imports + "CI_BASE=HEAD run", 0, "quick chart", ""},
		{"an import", "commit; sed -i s,m/a,m/b, c/c.go; commit; run", 0, "quick", ""},
		{"code", "echo 'var _ = 1' >>c/c.go; commit; run", 0, "quick chart", ""},
		{"a move", "git mv b/part c/part; commit; run", 0, "quick", ""},
		{"a deletion", "git rm -qr c/part; commit; run", 0, "quick chart", ""},
		{"a page's prose", "echo Run: >>a/guide.md; commit; run", 0, "quick", ""},
		{"a page's command", "echo '    helm test' >>a/guide.md; commit; run", 0, "quick chart", ""},
		{"a list ignores the change", "run all", 0, "quick", ""},
	})
}

func TestReportNamesTheStepsThatAreLeftOut(t *testing.T) {
	const note = "not tested, because of CI_WITHOUT: chart\n"
	followRuns(t, watchingSteps, "export CI_WITHOUT=chart; ", []ciRun{
		{"a plain run", threePackages + "run", 0, "quick", note},
		{"a list", "run long", 0, "quick", note},
		{"its sum", "run sum long", 0, "", note},
		{"the step is still due", "CI_WITHOUT= run sum long", 1, "", "MISSING chart"},
		{"a named step runs", "run chart", 0, "chart", ""},
		{"an unknown step", "CI_WITHOUT=charts run", 2, "", `"charts" in CI_WITHOUT`},
	})
}

// A ciRun is a command line with its exit code, the steps that it runs, and a part of its output.
type ciRun struct {
	what, line string
	code       int
	ran, says  string
}

// followRuns runs a script like .ci/run in a small repository. It runs reset before each line.
func followRuns(t *testing.T, script, reset string, runs []ciRun) {
	repo := t.TempDir()
	env := append(os.Environ(), "CI_BASE=", "SIZE=", "CI_JOBS=", "CI_WITHOUT=",
		"SCRIPT="+script, "RUNNER="+filepath.Join(root(t), ".ci/runner.sh"))
	const functions = `run() { bash -c "$SCRIPT" run "$@"; }
commit() { git add -A && git -c user.name=t -c user.email=t@example.com commit -qm t; }
flag() { mkdir -p .cache && touch ".cache/$1"; }
`

	for _, c := range runs {
		sh := exec.Command("bash", "-c", functions+reset+c.line)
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
