//go:build slow && linux

package tree

import "testing"

// realSteps declares real steps of .ci/run for a small repository, whose branch "first" is its
// release. The linters are stand-ins that print their files.
const realSteps = `set -euo pipefail
ci=$(dirname "$RUNNER")
for part in runner gotest scripts released; do . "$ci/$part.sh"; done
releases=(first) unlinted_release=first released_helpers=('*/testdata/*')
prepare() { [ -e .cache/tests ] || go build -C "$ci/tests" -o "$PWD/.cache/tests" .
  cp .cache/tests "$scratch"; }
step_released() { run_released_tests "$1"; }
step_test() { go_test ./...; }
need_version() { :; }
shellcheck() { printf 'ran:shellcheck:%s\n' "${@:2}"; }
ruff() { printf 'ran:ruff:%s\n' "${@:3}"; }
mypy() { echo "ran:mypy:${*: -1}"; }
in_lists all
always scripts ''
always test ''
always listed ''
in_lists long
split released ''
main "$@"`

// oneRelease makes a package with a test from outside, its data, and a test from within.
const oneRelease = `git init -q; mkdir -p .ci a/testdata; printf 'module m\ngo 1.26\n' >go.mod
echo .cache >.gitignore; touch .ci/released.txt old.sh old.py
echo 'package a; const Answer, inner = "yes", 1' >a/a.go
printf yes >a/testdata/answer
echo 'package a; import "testing"
func TestWithin(*testing.T) { _ = inner }' >a/within_test.go
echo 'package a_test; import ("m/a"; "os"; "testing")
func TestAnswer(t *testing.T) {
  if b, _ := os.ReadFile("testdata/answer"); string(b) != a.Answer { t.Error("another answer") }
}' >a/a_test.go
commit; git branch first; `

func TestChangedTestHidesNoBreak(t *testing.T) {
	followRuns(t, realSteps, `list() { printf '%s\n' "$@" >.ci/released.txt; }; `, []ciRun{
		{"the release itself", oneRelease + "run released", 0, "", "ok  \tm/a"},
		{"internals change", "sed -i s/inner/hidden/ a/*.go; run released", 1, "", "undefined: inner"},
		{"the list names the file", "list 'internals a/within_test.go: renamed'; run released", 0,
			"", "ok  \tm/a"},
		{"a result changes with its data",
			"git checkout -q .; sed -i s/yes/no/ a/a.go a/testdata/*; run test released", 1, "",
			"failed: released:a\n1 passed"},
		{"its test is deleted", "rm a/a_test.go; commit; run released", 1, "", "another answer"},
		{"no reason", "list 'corrected a TestAnswer:'; run released", 1, "", "cannot read these"},
		{"no such test", "list 'corrected a TestAns: x'; run released", 1, "", "has no TestAns in a"},
		{"another test", "list 'reworded a TestWithin: x'; run released", 1, "", "another answer"},
		{"the list names the test", "list 'corrected a TestAnswer: yes was wrong'; run released", 0,
			"", "ok  \tm/a"},
	})
}

func TestSkippedTestFailsAPlainRun(t *testing.T) {
	followRuns(t, realSteps, "", []ciRun{
		{"all tests run", oneRelease + "run", 0, "", "2 have run"},
		{"one skips", "sed -i 's/if b,/t.Skip(); &/' a/a_test.go; run", 1, "", "TestAnswer did not run"},
	})
}

func TestOnlyNewScriptsAreLinted(t *testing.T) {
	followRuns(t, realSteps, "", []ciRun{
		{"old files change", oneRelease + "echo x | tee old.sh old.py; run scripts", 0, "", ""},
		{"new files", `touch new.sh a/testdata/mock.py; commit; echo '#!/usr/bin/env bash' >tool
echo '#!/usr/bin/env python3' >odd.sh; run scripts`, 0,
			"shellcheck:new.sh shellcheck:tool ruff:a/testdata/mock.py ruff:odd.sh mypy:odd.sh", ""},
	})
}
