# shellcheck shell=bash disable=SC2154 # the runner sets the shared variables
# Runs jobs side by side, each in its own network namespace.
#
# A job holds a lock until it calls isolate. So only one at a time installs tools or uses the
# machine's ports. Otherwise two would unpack the same program, or one test's nodes would dial a
# port that another test has taken over.

slots=${CI_JOBS:-3}
running=()

# run_beside LABEL… runs jobs, and prints the output of each when it ends. The longest starts first,
# or it would end alone on an idle machine.
run_beside() {
  local label
  for label in $(longest_first "$@" | cut -d ' ' -f 2); do
    if [ ${#running[@]} -ge "$slots" ]; then await_job; fi
    # Job control gives it a process group for stop_jobs. Without it, bash would also make the
    # tests' processes ignore SIGINT.
    set -m
    run_locked "$label" </dev/null >"$scratch/$(key_of "$label").log" 2>&1 &
    running[$!]=$label
    set +m
  done
  while [ ${#running[@]} -gt 0 ]; do await_job; done
}

run_locked() {
  exec {lock}>"$scratch/lock"
  flock "$lock"
  run_once "$1"
  flock --unlock "$lock" # a process that outlives the job would keep it
}

# await_job waits until a job has ended. It polls, because wait -n overlooks one that ended earlier.
await_job() {
  local pid
  while sleep 0.2; do
    for pid in "${!running[@]}"; do
      if kill -0 "$pid" 2>/dev/null; then continue; fi
      cat "$scratch/$(key_of "${running[pid]}").log"
      unset 'running[pid]'
      return
    done
  done
}

stop_jobs() {
  local pid
  for pid in "${!running[@]}"; do kill -- "-$pid" 2>/dev/null || true; done
}

# isolate COMMAND… runs a command of a shared job with only loopback, and lets the next job begin.
# In other jobs, and without root, it just runs the command. Unlike .ci/offline it keeps root's
# rights, which tests need to mount disks and change users.
isolate() {
  if [ -z "${lock:-}" ] || [ "$EUID" != 0 ]; then
    "$@"
    return
  fi

  prepare_isolation >&2
  flock --unlock "$lock"
  unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@" {lock}>&-
}
