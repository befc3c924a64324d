# shellcheck shell=bash disable=SC2154 # the runner sets the shared variables
# Divides a list into parts, and adds up their results.
#
# The division depends only on the commit, the number of parts and CI_WITHOUT. If it used what this
# machine has measured, two machines could each leave a job to the other.

# shellcheck disable=SC2034 # the runner reads it
declare -A usual_parts=([all]=3 [long]=8)

# longest_first LABEL… prints the expected seconds and the label of each job.
longest_first() {
  local label
  for label; do echo "$(size_of "${label%%:*}") $label"; done |
    awk 'BEGIN { while ((getline <".ci/times.txt") > 0) seconds[$1 " " $2] = $3 }
      { print ($0 in seconds ? seconds[$0] : 15), $2 }' |
    LC_ALL=C sort -k 1,1nr -k 2
}

# divide_plan prints the part and the label of each job. Each goes to the part with the least work
# so far. The step listed has no part, because it judges a run: every part ends with it.
divide_plan() {
  longest_first "${plan[@]}" | awk -v parts="$parts" '$2 != "listed" {
    least = 1
    for (i = 2; i <= parts; i++) if (work[i] < work[least]) least = i
    work[least] += $1
    print least, $2
  }'
}

# keep_part removes the jobs of the other parts from the plan.
keep_part() {
  local division label kept=()
  division=$(divide_plan)
  for label in "${plan[@]}"; do
    if [ "$label" = listed ] || grep -qxF "$part $label" <<<"$division"; then kept+=("$label"); fi
  done
  plan=("${kept[@]}")
}

# sum_parts prints the state of each part, and fails unless all jobs have passed on this commit.
sum_parts() {
  local division number is_complete=true
  open_records
  [ -n "$records" ] || refuse 'cannot add up the results: commit or stash the changes'

  division=$(divide_plan)
  for number in $(seq "$parts"); do
    printf '%s on %s: ' "$list $number/$parts" "${commit:0:8}"
    sed -n "s/^$number //p" <<<"$division" | judge_part || is_complete=false
  done

  echo
  if $is_complete; then run_listed; fi
  report_results
}

# judge_part reads labels, prints which of those jobs have not passed, and fails if there are any.
judge_part() {
  local label failed='' missing='' state
  while read -r label; do
    case $(result_of "$label") in
    ok*) ;;
    FAILED*) failed+=" $label" ;;
    *) missing+=" $label" ;;
    esac
  done

  state=${failed:+FAILED$failed${missing:+; }}${missing:+MISSING$missing}
  echo "${state:-ok}"
  [ -z "$state" ]
}
