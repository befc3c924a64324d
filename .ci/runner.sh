# shellcheck shell=bash
# Chooses the steps of .ci/run, runs them and reports.
#
# A step is due if one of its paths differs from the last commit at which that step passed on this
# machine. A step that works package by package has such a commit for each package. Without a
# record the base is the last release, which errs towards more. CI_BASE names a base for all steps.
#
# A due step that does not fit into CI_BUDGET seconds is named as not run, and stays due.
#
# The step NAME is the function step_NAME. It returns 77 if this machine lacks what it needs.

release=d2ba972 # 0.1.0
budget=${CI_BUDGET:-1080} # of 20 minutes, two are left for what the estimates miss
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringfence-ci
unavailable=77

steps=() failed=() not_run=() times=() passed=0
declare -A kind what cost paths chosen

# always NAME WHAT declares a step of every run.
always() { steps+=("$1") && kind[$1]=always what[$1]=$2; }

# when NAME SECONDS WHAT PATH… declares a step that is due when a path has changed.
when() {
  steps+=("$1") && kind[$1]=when cost[$1]=$2 what[$1]=$3
  paths[$1]=$(printf '%s\n' "${@:4}")
}

# each NAME WHAT declares a step that takes packages as its arguments. The function packages_NAME
# prints a line for each package: the name of its record, its time in seconds, its directory, and
# the directories whose change makes it due.
each() { steps+=("$1") && kind[$1]=each what[$1]=$2; }

# base RECORD prints the commit with which paths are compared, or nothing if there is none.
base() {
  local commit
  for commit in "${CI_BASE:-}" "$(cat "$cache/green/$1" 2>/dev/null)" "$release"; do
    git rev-parse --quiet --verify "$commit^{commit}" 2>/dev/null && return
  done
  return 0
}

# changed RECORD PATH… reports whether a file differs from the base. New files count.
changed() {
  local commit
  commit=$(base "$1")
  [ -z "$commit" ] || ! git diff --quiet "$commit" -- "${@:2}" ||
    [ -n "$(git ls-files --others --exclude-standard -- "${@:2}")" ]
}

# state prints the commit that is checked out, or nothing if the files differ from it.
state() { [ -n "$(git status --porcelain 2>&1)" ] || git rev-parse HEAD; }

# remember RECORD… notes that checks have passed. A pass counts for a commit only if the files were
# that commit's from the start of the run: else a later run would skip what was never checked.
remember() {
  local record
  [ -n "$tested" ] && [ "$tested" = "$(state)" ] || return 0
  mkdir -p "$cache/green"
  for record in "$@"; do echo "$tested" >"$cache/green/$record"; done
}

# choose NAME sets what a step will do: records and packages to check, and late, which is due and
# does not fit.
choose() {
  local name=$1 record seconds package dirs dir spec end=$SECONDS
  records=() packages=() late=()
  case ${kind[$name]} in
  always) records=("$name") ;;
  when)
    mapfile -t spec <<<"${paths[$name]}"
    if ! $forced && ! changed "$name" "${spec[@]}"; then
      return
    elif $forced || ((end + ${cost[$name]} <= budget)); then
      records=("$name")
    else
      late=("$name")
    fi
    ;;
  each)
    local list
    list=$("packages_${name//-/_}")
    while read -r record seconds package dirs; do
      record=${record//\//_} spec=(':!*.md')
      for dir in $dirs; do spec+=(":(glob)$dir/*" "$dir/testdata"); done
      if [ -n "${chosen[$record]:-}" ] || { ! $forced && ! changed "$record" "${spec[@]}"; }; then
        continue
      elif $forced || ((end + seconds <= budget)); then
        records+=("$record") packages+=("./$package") end=$((end + seconds))
      else
        late+=("$name:$package")
      fi
      chosen[$record]=1
    done <<<"$list"
    ;;
  esac
}

# run NAME runs what choose has set. A failure does not stop the steps after it.
run() {
  local name=$1 began=$SECONDS code result
  not_run+=("${late[@]}")
  [ ${#records[@]} -gt 0 ] || return 0
  printf '=== %s: %s\n' "$name" "${what[$name]}"
  # Not `(…) || code=$?`: bash would ignore -e within the step, and so all its failures but the last.
  set +e
  (set -e && "step_${name//-/_}" "${packages[@]}")
  code=$?
  set -e
  case $code in
  0) result=ok passed=$((passed + 1)) && remember "${records[@]}" ;;
  "$unavailable") result='not run' not_run+=("$name") ;;
  *) result=FAILED failed+=("$name") ;;
  esac
  times+=("$(printf '%-7s %-11s %4d s' "$result" "$name" $((SECONDS - began)))")
  printf -- '--- %s\n\n' "${times[-1]}"
}

list() {
  local name
  for name in "${steps[@]}"; do
    budget=$((1 << 30)) choose "$name"
    if [ "${kind[$name]}" = always ]; then
      printf '%-11s always: %s\n' "$name" "${what[$name]}"
    elif [ ${#records[@]} -gt 0 ]; then
      printf '%-11s due: %s\n' "$name" "${packages[*]:-${what[$name]}}"
    else
      printf '%-11s not due: %s\n' "$name" "${what[$name]}"
    fi
  done
}

main() {
  local name wanted=("$@")
  forced=true tested=$(state)
  if [ -n "${CI_BASE:-}" ] && ! git cat-file -e "$CI_BASE^{commit}" 2>/dev/null; then
    echo "CI_BASE=$CI_BASE is not a commit of this clone: fetch it, or unset the variable" >&2
    exit 2
  fi
  case $* in
  '') forced=false wanted=("${steps[@]}") ;;
  all) wanted=("${steps[@]}") ;;
  list) forced=false && list && exit ;;
  -h | --help | help) sed -n '2,/^set /s/^# \?//p' .ci/run && exit ;;
  esac
  for name in "${wanted[@]}"; do
    if [ "$name" = all ] || [ "$name" = list ]; then
      echo "$name must stand alone" >&2
      exit 2
    elif [ -z "$name" ] || [ -z "${kind[$name]:-}" ]; then
      echo "unknown step \"$name\": use all, list, or some of: ${steps[*]}" >&2
      exit 2
    fi
  done
  for name in "${wanted[@]}"; do
    choose "$name"
    run "$name"
  done
  printf '%s\n' "${times[@]}" "in all: $SECONDS s"
  [ ${#not_run[@]} -eq 0 ] || printf 'due, but not run: %s\n' "${not_run[*]}"
  [ ${#failed[@]} -eq 0 ] || printf 'failed: %s\n' "${failed[*]}"
  printf '%d passed, %d failed, %d skipped\n' "$passed" ${#failed[@]} ${#not_run[@]}
  [ ${#failed[@]} -eq 0 ]
}
