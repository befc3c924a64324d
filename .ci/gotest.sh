# shellcheck shell=bash
# Runs Go tests for the steps. A test names its step in its own code, and .ci/tests reads that.
# The runner sets step, size, events and scratch.

wrapper='' strict='' more_tags=''

# tests_tool ARG… runs .ci/tests.
tests_tool() { "$scratch/tests" "$@"; }

# prepare is called by the runner, before the first step.
prepare() {
  go build -o "$scratch/tests" ./.ci/tests
  tests_tool list >"$scratch/tests.txt"
}

# prepare_isolation is called before a job loses the network.
prepare_isolation() {
  [ ! -e "$scratch/isolation-prepared" ] || return 0
  need 'command -v ip' iproute2
  go mod download

  # A test builds a program in a workspace with this checkout, for which Go reads further modules.
  local top workspace
  top=$(git rev-parse --show-toplevel)
  workspace=$(mktemp -d "$scratch/workspace.XXXXXX")
  (cd "$workspace" && go mod init example.com/program 2>/dev/null && go work init . "$top" &&
    go list -deps github.com/ringfence/ringfence/cmd/ringfence >/dev/null)
  touch "$scratch/isolation-prepared"
}

# tests_of STEPS prints the directory and name of each test of some steps, such as 'test|slow'.
tests_of() { awk -v steps="^($1)\$" '$1 ~ steps { print $2, $3 }' "$scratch/tests.txt"; }

# match_tests reads such lines, and prints a pattern for exactly their names. Without its anchors,
# the pattern for TestKill would also take TestKillZones.
match_tests() { echo "^($(awk '{ print $NF }' | sort -u | paste -sd '|'))\$"; }

# match_unrepeated prints a pattern for the tests that instrumented builds leave out, because they
# need minutes, other programs or old commits. Those of s3 run on a mock, or skip.
match_unrepeated() {
  awk '$1 ~ /^(test|slow|kill|s3)$/ { repeated[$3] } { all[$3] }
    END { for (name in all) if (!(name in repeated)) print name }' "$scratch/tests.txt" | match_tests
}

# go_test ARG… is go test, and keeps the results for the step listed.
go_test() { isolate $wrapper go test -json "$@" | tests_tool print ${strict:+-strict} "$events"; }

# The timeout only ends a package that hangs. One test of a large size can take half an hour.
slow_test() {
  local tags=slow timeout=60m
  if [ "$size" = long ]; then tags=slow,long timeout=180m; fi
  go_test -tags "$tags${more_tags:+,$more_tags}" -vet=off -count=1 -timeout "$timeout" "$@"
}

# must_run FUNCTION ARG… also fails if the function has skipped a test, or found none.
must_run() { strict=true "$@"; }

# run_own_tests FLAG… runs the tests that name the current step, one package at a time.
run_own_tests() {
  local packages
  mapfile -t packages < <(tests_of "$step" | awk '{ print "./" $1 }' | sort -u)
  must_run slow_test -p 1 "${packages[@]}" -run "$(tests_of "$step" | match_tests)" "$@"
}

# test_module DIR FLAG… runs all tests of another module.
test_module() { (cd "$1" && slow_test ./... "${@:2}"); }

# A test that skips would let its step pass, so each test of the plan must have a result.
step_listed() {
  local due label
  due=$(print_plan |
    awk 'NF == 1 { print } { for (i = 2; i <= NF; i++) print $1 ":" substr($i, 3) }' |
    sed 's/^processes:/slow:/') # the slow tests of real nodes
  # A whole list must also have run the packages that its steps did not choose.
  if [ -n "$list" ] && [ -z "$part" ]; then due+=" ${plan[*]%%:*}"; fi

  for label in "${plan[@]}"; do cat "$(folder_of "$label")/events.json"; done |
    tests_tool check "${steps[*]}" "$due"
}
