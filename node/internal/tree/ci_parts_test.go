//go:build slow && linux

package tree

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// listCI returns the lines that the real .ci/run lists.
func listCI(t *testing.T, args ...string) (lines []string) {
	t.Helper()
	run := exec.Command("bash", append([]string{".ci/run", "list"}, args...)...)
	run.Dir, run.Env = root(t), append(os.Environ(), "CI_WITHOUT=")
	out, err := run.CombinedOutput()
	if err != nil {
		t.Fatalf(".ci/run list %s: %v\n%s", args, err, out)
	}

	for line := range strings.Lines(string(out)) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

func TestPartsCoverEachStepExactlyOnce(t *testing.T) {
	for list, parts := range map[string]int{"all": 3, "long": 8} {
		got := []string{"listed"}
		for part := 1; part <= parts; part++ {
			jobs := listCI(t, list, fmt.Sprintf("%d/%d", part, parts))
			last := len(jobs) - 1
			if last < 1 || jobs[last] != "listed" {
				t.Fatalf("part %d of %s is %q, want work and then listed", part, list, jobs)
			}
			got = append(got, jobs[:last]...)
		}

		want := listCI(t, list)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, slices.Compact(want)) {
			t.Errorf("the parts of %s contain\n%q, want\n%q", list, got, want)
		}

		for _, row := range listCI(t) {
			columns := strings.Fields(row)
			isPlanned := slices.ContainsFunc(got, func(job string) bool {
				return strings.Fields(job)[0] == columns[0]
			})
			if isPlanned != slices.Contains(columns[1:3], list) {
				t.Errorf("the parts of %s disagree with the row %q", list, row)
			}
		}
	}
}

func TestMissingOrFailedPartFailsTheSum(t *testing.T) {
	const times = `mkdir .ci; printf 'quick %s\n' 'slow 100' 'a 90' >.ci/times.txt; `
	const first, second = "quick slow./a ./b ./c", "a c quick"
	followRuns(t, script, "rm -f .cache/{broken,interrupt}; ", []ciRun{
		{"nothing has run", times + threePackages + "run sum all 2", 1, "", "MISSING slow quick\n"},
		{"the first part", "run all 1/2", 0, first, ""},
		{"the second is missing", "run sum all 2", 1, "", ": ok\nall 2/2 on "},
		{"it is interrupted", "flag interrupt; run all 2/2", 130, "a", ""},
		{"and still missing", "run sum all 2", 1, "", ": MISSING c sized\n"},
		{"it continues", "run all 2/2", 0, "c quick", ""},
		{"all have passed", "run sum all 2", 0, "", "5 passed, 0 failed"},
		{"in any division", "run sum all && run all", 0, "", "all 3/3 on "},
		{"but not in the other list", "run sum long", 1, "", "MISSING sized"},
		{"nor in a changed tree", "echo >>a/a.go; run sum all", 2, "", "commit or stash"},
		{"nor on the next commit", "commit; run sum all", 1, "", "0 passed"},
		{"a part fails", "flag broken; run all 1/2; run all 2/2", 1, first + " c quick", ""},
		{"and so does the sum", "run sum all 2", 1, "", ": FAILED a\n"},
		{"two machines", `echo >>a/a.go; commit; run all 1/2; git clone -q . .cache/other
(cd .cache/other && run all 2/2); cp -r .cache/other/.cache/ci .cache; run sum all`, 0,
			first + " " + second, "5 passed, 0 failed"},
		{"no such part", "run all 0/4 || run all 5/4 || run all 2", 2, "", "a part such as 2/3"},
		{"no list", "run sum", 2, "", "usage: "},
	})
}

func TestSkippedTestFailsTheSum(t *testing.T) {
	followRuns(t, realSteps, "", []ciRun{
		{"all tests run", onePackage + "run all 1/2; run all 2/2; run sum all", 0, "", "3 passed"},
		{"one skips", "sed -i 's/if b,/t.Skip(); &/' a/a_test.go; commit; run all 1/2", 0, "", ""},
		{"in its part", "run all 2/2", 1, "", "TestAnswer did not run"},
		{"in the sum", "run sum all", 1, "", "TestAnswer did not run"},
	})
}

// sharedSteps has two steps that pass only if they meet, and one that must meet neither.
const sharedSteps = `set -euo pipefail
. "$RUNNER"
prepare() { mkdir -p .cache; }
prepare_isolation() { :; }
meet() {
  isolate timeout 60 sh -c "readlink /proc/self/ns/net >.cache/$1.net
    until [ -s .cache/$2.net ]; do sleep 0.05; done"
  [ "$(readlink /proc/self/ns/net | sort -u - .cache/*.net | wc -l)" = 3 ]
}
step_left() { meet left right; [ ! -e .cache/broken ]; }
step_right() { meet right left; [ ! -e .cache/killed ] || kill -9 0; }
step_timed() { [ ! -e .cache/left.net ]; echo ran:timed; }
step_endless() { isolate flock .cache/held sh -c "kill $$; sleep 120"; }
in_lists all
beside extra left ''
extra timed ''
beside extra right ''
in_lists long
packages_endless() { echo b/part; }
beside split endless ''
main "$@"`

func TestWaitingStepsRunSideBySideInTheirOwnNetworks(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("network namespaces need root, which .ci/run has")
	}
	followRuns(t, sharedSteps, "rm -rf .cache; ", []ciRun{
		{"they meet", threePackages + "run all && run sum all", 0, "timed", "3 passed, 0 failed"},
		{"one fails", "flag broken; run all", 1, "timed", "failed: left\n2 passed"},
		{"one is killed", "flag killed; run all", 1, "timed", "missing: right\n2 passed"},
		{"an interruption ends them", "run long; flock -w 60 .cache/held true && run sum long", 1, "",
			"MISSING endless:b/part"},
	})
}
