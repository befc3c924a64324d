//go:build slow && linux

package tree

import "testing"

// realSteps declares real steps of .ci/run for a small repository, whose branch "first" has the
// unlinted files. The linters are stand-ins that print their files.
const realSteps = `set -euo pipefail
ci=$(dirname "$RUNNER")
for part in runner gotest scripts; do . "$ci/$part.sh"; done
unlinted_commit=first
prepare() { [ -e .cache/tests ] || go build -C "$ci/tests" -o "$PWD/.cache/tests" .
  cp .cache/tests "$scratch"; }
step_test() { go_test ./...; }
need_version() { :; }
shellcheck() { printf 'ran:shellcheck:%s\n' "${@:2}"; }
ruff() { printf 'ran:ruff:%s\n' "${@:3}"; }
mypy() { echo "ran:mypy:${*: -1}"; }
in_lists all
always scripts ''
always test ''
always listed ''
main "$@"`

// onePackage makes a package with a test from outside, its data, and a test from within.
const onePackage = `git init -q; mkdir -p .ci a/testdata; printf 'module m\ngo 1.26\n' >go.mod
echo .cache >.gitignore; touch old.sh old.py
echo 'package a; const Answer, inner = "yes", 1' >a/a.go
printf yes >a/testdata/answer
echo 'package a; import "testing"
func TestWithin(*testing.T) { _ = inner }' >a/within_test.go
echo 'package a_test; import ("m/a"; "os"; "testing")
func TestAnswer(t *testing.T) {
  if b, _ := os.ReadFile("testdata/answer"); string(b) != a.Answer { t.Error("another answer") }
}' >a/a_test.go
commit; git branch first; `

func TestSkippedTestFailsAPlainRun(t *testing.T) {
	followRuns(t, realSteps, "", []ciRun{
		{"all tests run", onePackage + "run", 0, "", "2 have run"},
		{"one skips", "sed -i 's/if b,/t.Skip(); &/' a/a_test.go; run", 1, "", "TestAnswer did not run"},
	})
}

func TestOnlyNewScriptsAreLinted(t *testing.T) {
	followRuns(t, realSteps, "", []ciRun{
		{"old files change", onePackage + "echo x | tee old.sh old.py; run scripts", 0, "", ""},
		{"new files", `touch new.sh a/testdata/mock.py; commit; echo '#!/usr/bin/env bash' >tool
echo '#!/usr/bin/env python3' >odd.sh; run scripts`, 0,
			"shellcheck:new.sh shellcheck:tool ruff:a/testdata/mock.py ruff:odd.sh mypy:odd.sh", ""},
	})
}
