# shellcheck shell=bash
# Runs a job, and keeps its result.
#
# The rule: the result of a job stands for its commit, whether it has passed or failed. So an
# interrupted run continues, and a second run cannot turn a flaky test green.

records=''

# clean_commit prints HEAD, unless the files differ from it.
clean_commit() { [ -n "$(git status --porcelain)" ] || git rev-parse HEAD; }

# open_records makes the run use the results of its commit, if the tree is clean.
open_records() {
  commit=$(clean_commit)
  if [ -z "$commit" ]; then
    echo 'the tree has changes that are not committed, so no result is recorded'
    return
  fi
  records=$PWD/.cache/ci/$commit
  mkdir -p "$records"
}

# key_of LABEL prints the name of a job's folder. A result holds only for its size and packages.
key_of() {
  local step=${1%%:*} digest=''
  if [ -n "${packages_of[$1]:-}" ]; then
    digest=-$(tr ' ' '\n' <<<"${packages_of[$1]}" | LC_ALL=C sort | cksum | cut -d ' ' -f 1)
  fi
  echo "$step-$(size_of "$step")$digest"
}

# folder_of LABEL prints the folder with a job's result: the recorded one, or else that of this run.
folder_of() {
  local key top=$scratch/jobs
  key=$(key_of "$1")
  if [ -n "$records" ] && [ -s "$records/$key/result" ]; then top=$records; fi
  echo "$top/$key"
}

# result_of LABEL prints a job's line of the report.
result_of() { grep -s . "$(folder_of "$1")/result" || format_result MISSING 0 0 "$1"; }

format_result() { printf '%-7s %5d s %5d s CPU  %s\n' "$@"; }

# run_once LABEL runs a job, unless it has a result.
run_once() {
  local label=$1 step=${1%%:*} size dir packages
  size=$(size_of "$step")
  dir=$(folder_of "$label")
  printf '=== %s: %s\n' "$label" "${what[$step]}"

  if [ -s "$dir/result" ]; then
    echo "recorded in ${dir#"$PWD"/}"
    grep -q '^ok' "$dir/result" || cat "$dir/output"
  else
    read -ra packages <<<"${packages_of[$label]:-}"
    execute "$dir" "$label" "${packages[@]}"
    record "$dir" "${dir##*/}"
  fi
  printf -- '--- %s\n\n' "$(cat "$dir/result")"
}

# execute DIR LABEL PACKAGE… runs the current step, and writes its output and result to DIR.
execute() {
  local dir=$1 label=$2 events=$1/events.json TIMEFORMAT='%0R %0U %0S' code wall user system
  local result=ok
  mkdir -p "$dir"
  touch "$events"

  # Not `(…) || code=$?`: bash would then ignore -e within the step, and so all failures but the last.
  set +e
  { time (set -e && "step_${step//-/_}" "${@:3}") 2>&1 | tee "$dir/output"; } 2>"$dir/time"
  code=$?
  set -e

  [ "$code" = 0 ] || result=FAILED
  read -r wall user system < <(tail -1 "$dir/time")
  format_result "$result" "$wall" $((user + system)) "$label" >"$dir/result"
}

# record DIR KEY keeps a result, unless the files have changed meanwhile. The step listed judges the
# run and not the commit, so it has no record.
record() {
  if [ -z "$records" ] || [ "$step" = listed ] || [ "$(clean_commit)" != "$commit" ]; then return; fi
  mkdir -p "$records/$2"
  cp "$1"/{events.json,output,result} "$records/$2" # the result comes last
}

# report_results fails unless each job of the plan has passed. It goes by the plan, so a job that
# was killed before it wrote a result is not overlooked.
report_results() {
  local label
  for label in "${plan[@]}"; do result_of "$label"; done >"$scratch/results"

  # A service may keep only the end of the log.
  awk '$1 == "FAILED" { print $7 }' "$scratch/results" | while read -r label; do
    printf '=== the end of the output of %s\n' "$label"
    tail -n 15 "$(folder_of "$label")/output" | cut -c -600
    echo
  done

  awk -v seconds="$SECONDS" -v left_out="$left_out" '
    $1 == "MISSING" { missing = missing " " $7; next }
    { print; wall += $2; cpu += $4 }
    $1 == "ok" { passed++; next }
    { failed = failed " " $7 }
    END {
      printf "the steps took %d s, and %d s of CPU time; this run took %d s\n", wall, cpu, seconds
      if (left_out) print "not tested, because of CI_WITHOUT:" left_out
      if (missing) print "missing:" missing
      if (failed) print "failed:" failed
      printf "%d passed, %d failed\n", passed, NR - passed
      exit passed < NR
    }' "$scratch/results"
}
