# shellcheck shell=bash
# Chooses the work of .ci/run. The step NAME is the function step_NAME.
#
# A job is the unit of work that has a result: a step, or one package of a step that takes one at a
# time. Its label is STEP or STEP:PACKAGE.

# shellcheck source=.ci/changes.sh
. "$(dirname "${BASH_SOURCE[0]}")/changes.sh"
# shellcheck source=.ci/results.sh
. "$(dirname "${BASH_SOURCE[0]}")/results.sh"
# shellcheck source=.ci/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
# shellcheck source=.ci/beside.sh
. "$(dirname "${BASH_SOURCE[0]}")/beside.sh"

steps=()
declare -A kind what lists sharing packages_of

# in_lists LIST… names the lists of the steps that are declared next: all, long, or both.
in_lists() { next_lists=" $* "; }

is_in_list() { [[ ${lists[$1]} = *" $2 "* ]]; }

declare_step() {
  steps+=("$2")
  kind[$2]=$1
  what[$2]=$3
  lists[$2]=$next_lists
  sharing[$2]=alone
}

# always NAME WHAT declares a step that every change needs.
always() { declare_step always "$@"; }

# extra NAME WHAT declares a step that runs only in its lists, or by name.
extra() { declare_step extra "$@"; }

# watch NAME WHAT is like extra, but a plain run also takes the step if an edited file matches
# one of the patterns that the function files_NAME prints.
watch() { declare_step watch "$@"; }

# each NAME WHAT declares a step whose arguments are the packages that the function packages_NAME
# prints. A plain run passes only those that the change touches.
each() { declare_step each "$@"; }

# split NAME WHAT is like each, but the step gets one package at a time.
split() { declare_step split "$@"; }

# beside KIND NAME WHAT declares a step whose jobs share the machine with others that are so marked.
beside() {
  "$@"
  sharing[$2]=beside
}

# find_changes sets changed to the packages that differ from the base, and those that use them
# directly. It sets edited to the files whose content differs.
find_changes() {
  local base files
  base=$(find_base)
  echo "changes since ${base:0:8}"
  files=$(list_changed_files "$base")
  edited=$(list_edited_files "$base")
  # A new version of a library can break any package.
  if grep -qxE 'go\.(mod|sum)' <<<"$files"; then return; fi

  everything=false
  changed=$(sed '/\.md$/d; /^$/d' <<<"$files" | list_owners)
  changed+=$'\n'$(list_users <<<"$files")
}

has_changed() { $everything || grep -qxF "$1" <<<"$changed"; }

# has_edited_files STEP reports whether the change edits a file that the step watches.
has_edited_files() {
  local pattern file
  while read -r pattern; do
    while read -r file; do
      # shellcheck disable=SC2053 # it is a pattern
      if [[ $file = $pattern ]]; then return; fi
    done <<<"$edited"
  done < <("files_${1//-/_}")
  return 1
}

# is_chosen STEP reports whether this run asks for a step.
is_chosen() {
  if [ -n "$named" ]; then
    [[ " $named " = *" $1 "* ]]
  elif [ -n "$list" ]; then
    is_in_list "$1" "$list"
  elif [ "${kind[$1]}" = watch ]; then
    has_edited_files "$1"
  else
    is_in_list "$1" all && [ "${kind[$1]}" != extra ]
  fi
}

# size_of STEP prints the size of a step's tests in this run: quick or long.
size_of() {
  if [ "${list:-${SIZE:-}}" = long ] || ! is_in_list "$1" all; then echo long; else echo quick; fi
}

# plan_step STEP adds the labels of a step's jobs to plan, and their arguments to packages_of.
plan_step() {
  local size candidates package label=$1
  if ! [[ ${kind[$1]} =~ each|split ]]; then
    plan+=("$1")
    return
  fi

  size=$(size_of "$1")
  candidates=$("packages_${1//-/_}")
  for package in $candidates; do
    has_changed "$package" || continue
    if [ "${kind[$1]}" = split ]; then label=$1:$package; fi
    [ -n "${packages_of[$label]:-}" ] || plan+=("$label")
    packages_of[$label]+=" ./$package"
  done
}

# make_plan sets plan to the jobs of this run, in the order of the table. All work is chosen before
# any begins, and never by the clock. Otherwise a slow machine would pass a change that a fast one
# fails.
make_plan() {
  local name
  everything=true plan=() left_out=''
  if [ -z "$list$named" ]; then find_changes; fi

  for name in "${steps[@]}"; do
    is_chosen "$name" || continue
    if [[ -z $named && " ${CI_WITHOUT:-} " = *" $name "* ]]; then
      left_out+=" $name"
    else
      plan_step "$name"
    fi
  done

  if [ -n "$part" ]; then keep_part; fi
}

# print_plan prints the step and the packages of each job.
print_plan() {
  local label
  for label in "${plan[@]}"; do echo "  ${label%%:*}${packages_of[$label]:-}"; done
}

# run_plan runs the jobs. A failure does not stop those after it. The step listed comes last,
# because it reads the results of the others.
run_plan() {
  local label shared=()
  echo 'this run passes only if all of these do:'
  print_plan
  echo

  for label in "${plan[@]}"; do
    if [ "${sharing[${label%%:*}]}" = beside ]; then
      shared+=("$label")
    elif [ "$label" != listed ]; then
      run_once "$label"
    fi
  done
  run_beside "${shared[@]}"
  run_listed
}

run_listed() { if [[ " ${plan[*]} " = *' listed '* ]]; then run_once listed; fi; }

list_steps() {
  local name
  for name in "${steps[@]}"; do
    printf '%-12s%-10s%-7s%-7s%s\n' "$name" "${lists[$name]}" "${kind[$name]}" \
      "${sharing[$name]}" "${what[$name]}"
  done
}

refuse() {
  echo "$*" >&2
  exit 2
}

# parse_arguments sets action to run, list or sum. It also sets list, part and parts, or else named
# to the names of steps.
parse_arguments() {
  local name number='([1-9][0-9]?)'
  action=run list='' part='' parts='' named=''
  [[ ${SIZE:-quick} =~ ^(quick|long)$ ]] || refuse "unknown SIZE \"$SIZE\": use quick or long"
  [[ $slots =~ ^$number$ ]] || refuse "cannot use CI_JOBS=$slots: give a number from 1 to 99"
  for name in ${CI_WITHOUT:-}; do
    [ -n "${kind[$name]:-}" ] || refuse "unknown step \"$name\" in CI_WITHOUT: use ${steps[*]}"
  done
  case ${1:-} in list | sum) action=$1 && shift ;; esac
  case ${1:-} in all | long) list=$1 && shift ;; esac

  if [ "$action" = sum ]; then
    [[ -n $list && $* =~ ^$number?$ ]] || refuse 'usage: .ci/run sum all|long [PARTS]'
    parts=${1:-${usual_parts[$list]}}
  elif [ -n "$list" ] && [ $# -gt 0 ]; then
    [[ $* =~ ^$number/$number$ && ${1%/*} -le ${1#*/} ]] ||
      refuse "$list must stand alone, or before a part such as 2/${usual_parts[$list]}"
    part=${1%/*} parts=${1#*/}
  else
    for name; do
      [[ -n $name && -n ${kind[$name]:-} ]] ||
        refuse "unknown step \"$name\": begin with all, long, sum or list, or use: ${steps[*]}"
    done
    named=$*
  fi
}

main() {
  case $* in
  -h | --help | help) sed -n '2,/^set /s/^# \?//p' .ci/run && return ;;
  list) list_steps && return ;;
  esac
  parse_arguments "$@"

  scratch=$(mktemp -d)
  trap 'stop_jobs; rm -rf "$scratch"' EXIT
  trap 'exit 130' HUP INT TERM # before the step that was interrupted is recorded as failed
  prepare
  make_plan

  case $action in
  list) print_plan ;;
  sum) sum_parts ;;
  run)
    [ -n "$named" ] || open_records
    run_plan
    report_results
    ;;
  esac
}
