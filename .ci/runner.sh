# shellcheck shell=bash
# Chooses the steps of .ci/run, runs them and reports. The step NAME is the function step_NAME.
# The choice depends on the files and on CI_BASE alone: no run leaves anything for the next.

# shellcheck source=.ci/changes.sh
. "$(dirname "${BASH_SOURCE[0]}")/changes.sh"

steps=() modules=() second_lane=()
declare -A kind what inputs

# always NAME WHAT declares a step of the fixed list.
always() { steps+=("$1") && kind[$1]=always what[$1]=$2; }

# when NAME WHAT INPUT… declares a step that is due if an input has changed. An input is a pattern
# of files, or a package with all that its tests link.
when() { steps+=("$1") && kind[$1]=when what[$1]=$2 inputs[$1]=${*:3}; }

# each NAME WHAT declares a step that takes packages as its arguments: those that are due among the
# ones that the function packages_NAME prints.
each() { steps+=("$1") && kind[$1]=each what[$1]=$2; }

# find_changes sets changed to the files and packages that differ from the base. With the argument
# "deep" it adds the packages that depend on them.
find_changes() {
  local base files owners
  base=$(find_base)
  echo "changes since ${base:0:8}"
  files=$(list_changed_files "$base")
  owners=$(sed '/\.md$/d; /^$/d' <<<"$files" | list_owners)
  changed=$files$'\n'$owners everything=false
  [ "${1:-}" = deep ] || return 0
  # A new version of a library, or a new command of a step, can break any step.
  if grep -qxE 'go\.(mod|sum)|\.ci/(run|steps\.sh|locks|lockorder/.*)' <<<"$files"; then
    everything=true
  else
    changed+=$'\n'$(list_page_readers <<<"$files")
    changed+=$'\n'$(list_dependents . "${modules[@]}" <<<"$owners")
  fi
}

# has_changed PATTERN… reports whether a file or package that matches has changed.
has_changed() {
  local name pattern
  $everything && return
  while read -r name; do
    # shellcheck disable=SC2053 # the right side is a pattern
    for pattern; do [[ $name == $pattern ]] && return; done
  done <<<"$changed"
  return 1
}

# choose_work NAME sets due to whether a step has work, and packages to its arguments.
choose_work() {
  local patterns candidates package
  due=false packages=()
  case ${kind[$1]} in
  always) due=true ;;
  when)
    read -ra patterns <<<"${inputs[$1]}"
    if has_changed "${patterns[@]}"; then due=true; fi
    ;;
  each)
    candidates=$("packages_${1//-/_}")
    for package in $candidates; do
      if has_changed "$package"; then due=true packages+=("./$package"); fi
    done
    ;;
  esac
}

# run_step NAME runs a step if it is due and no lane has begun it. A failure does not stop the steps
# after it.
run_step() {
  local name=$1 began=$SECONDS code result=ok
  choose_work "$name"
  $due || return 0
  mkdir "$scratch/$name" 2>/dev/null || { [ -d "$scratch/$name" ] && return; } || exit 1
  printf '=== %s: %s\n' "$name" "${what[$name]}"
  # Not `(…) || code=$?`: bash would then ignore -e within the step, and so all failures but the last.
  set +e
  (set -e && "step_${name//-/_}" "${packages[@]}")
  code=$?
  set -e
  [ "$code" = 0 ] || result=FAILED
  printf -v result '%-7s %-11s %4d s' "$result" "$name" $((SECONDS - began))
  echo "$result" >>"$scratch/.results"
  printf -- '--- %s\n\n' "$result"
}

run_steps() {
  local name
  for name; do run_step "$name"; done
}

# run_in_two_lanes runs the steps of second_lane beside the others, and prints their output last.
# When the first lane is done, it takes those that are left.
run_in_two_lanes() {
  local name first=()
  for name in "${steps[@]}"; do
    [[ " ${second_lane[*]} " = *" $name "* ]] || first+=("$name")
  done
  # A pipeline and not a background job, which would ignore Ctrl-C.
  run_steps "${second_lane[@]}" >"$scratch/.log" 2>&1 | run_steps "${first[@]}" "${second_lane[@]}"
  cat "$scratch/.log"
}

# report_results fails if a step has failed.
report_results() {
  awk -v seconds="$SECONDS" '
    { print }
    $1 != "ok" { failed++; names = names " " $2 }
    END {
      print "in all: " seconds " s"
      if (failed) print "failed:" names
      printf "%d passed, %d failed\n", NR - failed, failed
      exit failed > 0
    }' "$scratch/.results"
}

list_steps() {
  local name state
  for name in "${steps[@]}"; do
    choose_work "$name"
    state='not due'
    if [ "${kind[$name]}" = always ]; then state=always; elif $due; then state=due; fi
    printf '%-11s %s: %s\n' "$name" "$state" "${packages[*]:-${what[$name]}}"
  done
}

main() {
  local name wanted=("$@")
  everything=true
  case $* in
  '')
    find_changes
    for name in "${steps[@]}"; do
      if [ "${kind[$name]}" = always ] || [ "$name" = slow ]; then wanted+=("$name"); fi
    done
    ;;
  due)
    find_changes deep
    wanted=("${steps[@]}")
    ;;
  all) wanted=("${steps[@]}") ;;
  list)
    find_changes deep
    list_steps
    return
    ;;
  -h | --help | help) sed -n '2,/^set /s/^# \?//p' .ci/run && return ;;
  esac
  for name in "${wanted[@]}"; do
    if [[ $name =~ ^(all|due|list)$ ]]; then
      echo "$name must stand alone" >&2
      exit 2
    elif [ -z "$name" ] || [ -z "${kind[$name]:-}" ]; then
      echo "unknown step \"$name\": use all, due, list, or some of: ${steps[*]}" >&2
      exit 2
    fi
  done
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  touch "$scratch/.results"
  if [ "$*" = all ]; then run_in_two_lanes; else run_steps "${wanted[@]}"; fi
  report_results
}
