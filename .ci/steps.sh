# shellcheck shell=bash
# The commands of the steps of .ci/run. A step ends at its first command that fails.

# A commit names the last release, because a clone may lack the tags.
last_release=0a3b3656 # 0.7.0
# Tools and the files of releases are kept here.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringfence-ci
# The other modules. .ci/compat is left out: it stays as users wrote it, and its step vets it.
modules=(.ci/{collector,deploy,licences,release} bench/peers actor/sqlite/libraries)
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2
# All checks, less those of style in which this repository differs. node/internal/tree holds where
# the package comment stands.
checks='all,-ST1000,-ST1003,-ST1016,-ST1020,-ST1021,-ST1022'
# The packages of the main module that ./... leaves out.
hidden=(./.ci/{ifinit,kubernetes/visitors,lockorder/mutex,lockorder/rewrite,platforms,site,tests})

# The tests that run the commands as processes.
clusters=./cmd/internal/e2e/clustertest
sim=./node/internal/sim

# dirs_with PATTERN GLOB prints the packages of the module with a file that matches both.
dirs_with() {
  git grep --untracked -lE "$1" -- "$2" ':!.ci' ':!bench/peers' ':!actor/sqlite/libraries' |
    xargs -n1 dirname | sort -u
}

step_fmt() {
  local files
  files=$(git ls-files -z --cached --others --exclude-standard '*.go' ':!.ci/compat' |
    xargs -0 gofmt -l)
  [ -z "$files" ] || { printf 'run gofmt -w on:\n%s\n' "$files" && return 1; }
}

step_ifinit() {
  git ls-files -z --cached --others --exclude-standard '*.go' ':!.ci/compat' |
    xargs -0 go run ./.ci/ifinit
}

step_tools() { run_own_tests; }

step_tidy() {
  local m
  for m in . "${modules[@]}"; do
    go -C "$m" mod tidy -diff || { echo "run go mod tidy in $m" && return 1; }
  done
}

# lint COMMAND… runs a linter on all code: with the slow tests, with the mutants, with cgo, and in
# each module. Keep files for cgo in packages that import little, since their imports compile again.
lint() {
  local m
  "$@" -tags slow ./... "${hidden[@]}"
  "$@" -tags long ./ring/util/slowtest
  # shellcheck disable=SC2046 # one argument per package
  "$@" -tags slow,mutant $(dirs_with '^//go:build mutant' '*.go' | sed 's|^|./|')
  # shellcheck disable=SC2046
  with_cgo "$@" $(dirs_with '^//go:build .*cgo' '*.go' | sed 's|^|./|')
  for m in "${modules[@]}"; do (cd "$m" && "$@" -tags slow ./...); done
}

step_vet() { lint go vet; }

step_staticcheck() {
  GOBIN=$scratch go install "$staticcheck"
  lint "$scratch/staticcheck" -checks "$checks"
}

step_macos() { GOOS=darwin GOARCH=arm64 go vet -tags slow ./...; }

# emulate OS ARCH FILE builds the command for a platform and for this machine, and runs the step's
# tests on both.
emulate() {
  local dir=$PWD/.cache/platforms
  [ "$(go env GOHOSTARCH)" = amd64 ] || { echo 'the emulators need an amd64 machine' && exit 1; }
  need 'command -v ip' iproute2
  go build -o "$dir/native" ./cmd/ringfence
  GOOS=$1 GOARCH=$2 go build -o "$dir/$3" ./cmd/ringfence
  run_own_tests -exec "$PWD/.ci/offline" -binaries "$dir"
}

step_windows() {
  need 'command -v wine && command -v wineserver' wine wine64
  need 'command -v x86_64-w64-mingw32-ld' binutils-mingw-w64-x86-64
  emulate windows amd64 ringfence.exe
}

step_arm64() {
  need 'command -v qemu-aarch64' qemu-user
  emulate linux arm64 arm64
}

# The step vet has already vetted. Without -count, the results of another clone could be reused.
step_test() { go_test -vet=off -count=1 ./...; }

# The test also compares with the last release's table, which must stay as that release has it.
step_costs() {
  local release
  release=$(checkout "$last_release")
  cmp "$release/node/nodetest/testdata/costs.txt" node/nodetest/testdata/costs-[0-9]*.txt
  must_run slow_test ./node/nodetest -run '^TestCosts$'
}

# checkout COMMIT prints a directory with the files of a commit.
checkout() {
  local dir=$cache/${1:0:7} new
  if [ ! -d "$dir" ]; then
    git cat-file -e "$1^{commit}" ||
      { echo "commit $1 is missing from this clone: git fetch --unshallow" >&2 && return 1; }
    mkdir -p "$cache" && new=$(mktemp -d "$dir.XXXXXX") &&
      git archive "$1" | tar -x -C "$new" && mv -T "$new" "$dir" || return 1
  fi
  echo "$dir"
}

# built_dir COMMIT prints the folder that keeps what this Go has built from a commit. buildRevision
# in clustertest uses it too.
built_dir() { echo "$cache/built/${1:0:7}-$(go env GOVERSION)"; }

# binary_of COMMIT prints the path of a commit's binary, which it builds only once.
binary_of() {
  local binary tree
  binary=$(built_dir "$1")/ringfence
  if [ ! -x "$binary" ]; then
    tree=$(checkout "$1") &&
      go build -C "$tree" -buildvcs=false -ldflags=-w -o "$binary.$$" ./cmd/ringfence &&
      mv "$binary.$$" "$binary" || return 1
  fi
  echo "$binary"
}

step_compat() { .ci/compat/check.sh; }

step_kill() { run_own_tests; }

# Each test binary gets one processor. In Go 1.26 all timers of a synctest bubble share one context
# of the detector, which crashes if two threads fire timers at once (go.dev/issue/78156). The detector
# still finds races, because it looks for missing synchronisation and not for overlap in time. The
# nodes that clustertest starts use all processors.
#
# The detector needs cgo. The tag saves compiling a zstd in C, which our options never select.
detect() {
  CGO_ENABLED=1 more_tags=pebblegozstd slow_test -race -cpu 1 -parallel 1 \
    -skip "$(match_unrepeated)|WithLongEvents" "$@"
}

# With the detector, QuickJS takes over 7 minutes to compile. So the packages that link it have the
# detector only in the code around it.
engine='actor/workers/(js(/.*)?|jstest|serve|stores/trigger|workflow)|node/nodetest'
engine+='|cmd/(otel|workers/wrangler|internal/(workers/preview|e2e/conform))'
detect_around_engine() {
  detect -gcflags='modernc.org/...=-dwarf=false -race=false -d=checkptr=0' "$@"
}

raced=(actor/host store/replica transport/client transport/tcp)

step_race() { detect "${raced[@]/#/./}"; }

# Pure code, the simulation, examples and tests that build other programs would only spend the
# detector's time.
packages_race_more() {
  local others='ring|node/internal/(sim|tree)|store/audit|actor/host/tenure|actor/examples/.*'
  others+='|cmd/(ringfence|workers|internal/(devcmd/gen|e2e/(nemesis|workerstest)))'
  others+="|node/admin/console|$(IFS='|' && echo "${raced[*]}")"
  dirs_with '^func Test' '*_test.go' | grep -vxE "$others"
}

# Whole clusters take ten times as long with the detector, so clustertest and nodetest run only a
# test for each kind of load.
step_race_more() {
  local cmd='Kill|Rolling|Authority|IdleAndSlow|Backup|FromOutside|Gateway|Verify|DevFromC'
  local nodetest='OutliveDeaths|CallsThatCross|StopCutsNothing|LockWhile|StopAndAdd|UpdateWhile'
  local package rest=() linked=() code=0 beside=
  for package; do
    case $package in "$clusters" | ./node/nodetest) continue ;; esac
    if [[ $package =~ ^\./($engine)$ ]]; then linked+=("$package"); else rest+=("$package"); fi
  done
  if [ ${#rest[@]} -gt 0 ]; then detect "${rest[@]}" || code=1; fi
  if [ ${#linked[@]} -gt 0 ]; then detect_around_engine "${linked[@]}" || code=1; fi
  if [[ " $* " = *' ./node/nodetest '* ]]; then
    { renice -n 10 -p "$BASHPID" >/dev/null &&
      detect_around_engine ./node/nodetest -run "$nodetest"; } &
    beside=$!
  fi
  if [[ " $* " = *" $clusters "* ]]; then detect "$clusters" -run "$cmd" || code=1; fi
  if [ -n "$beside" ]; then wait "$beside" || code=1; fi
  return "$code"
}

step_simulation() {
  local first=$((16#$(git rev-parse HEAD | cut -c1-6)))
  seeds 40 "$first" "$(tests_of simulation | match_tests)"
}

step_model() {
  need 'command -v spin && command -v gcc' spin gcc libc6-dev
  isolate .ci/model
}

step_seeds() {
  local profile
  for profile in slowdowns pairs sick-nodes overtaking overtaken-leases overtaken-changes; do
    slow_test "$sim" -run '^TestSeeds$' "-sim.profile=$profile" -sim.seeds=24 || return
  done
  seeds 300 1 'SameSeed|Sockets|PorcupineAgrees' &&
    slow_test "$sim" -run '^TestSeeds$' -sim.profile=work -sim.seeds=40 -sim.seconds=40 &&
    slow_test "$sim" -run '^TestSeeds$' -sim.profile=work-limits -sim.seeds=20 -sim.seconds=40 &&
    slow_test "$sim" -run '^TestSeeds$' -sim.profile=large -sim.seeds=20 -sim.seconds=40
}

# seeds N FIRST OTHERS runs N seeds of the simulation and other tests of it. One simulation uses one
# processor, so the other tests run beside it.
seeds() {
  local code=0
  slow_test "$sim" -run '^TestSeeds$' "-sim.seeds=$1" "-sim.first=$2" &
  slow_test "$sim" -run "$3" || code=1
  wait $! && return "$code"
}

# slow_tests prints the tests of the steps slow and processes. Quick tests have large sizes too.
slow_tests() { if [ "$size" = long ]; then tests_of 'test|slow'; else tests_of slow; fi; }

slow_packages() {
  {
    tests_of slow | cut -d ' ' -f 1
    if [ "$size" = long ]; then dirs_with 'slowtest\.(Pick|Sample)' '*_test.go'; fi
  } | sort -u
}

# run_slow_tests PACKAGE… runs the slow tests that name no step.
run_slow_tests() {
  slow_test "$@" -run "$(slow_tests | awk -v all=" $* " 'index(all, " ./" $1 " ")' | match_tests)"
}

# The nodes of these packages are processes or use real time, so their tests mostly wait.
real_time='bench(/suite)?|node|actor/examples/bank|node/admin/console'
real_time+='|cmd/(otel|internal/(setupcmd|e2e/(clustertest|conform|workerstest)))'

# The longest package comes first, or it would end alone beside an idle CPU.
packages_slow() {
  echo node/nodetest
  slow_packages | grep -vxE "$real_time|node/nodetest"
}

step_slow() {
  # Without it, the round trip of d1 export would skip.
  [[ " $* " != *' ./actor/workers/stores/d1 '* ]] || need 'command -v sqlite3' sqlite3
  [[ " $* " != *' ./node/internal/tree '* ]] || need 'command -v ip' iproute2
  run_slow_tests "$@"
}

packages_processes() { slow_packages | grep -xE "$real_time"; }

step_processes() {
  need 'command -v curl && command -v ip && command -v systemd-analyze' curl iproute2 systemd
  need_node26
  run_slow_tests "$1"
}

packages_mutants() { tests_of mutants | cut -d ' ' -f 1 | sort -u; }

# Only whether each mutant is caught: counting how often (-sim.hits) is for a longer run.
step_mutants() {
  local package flags declared rest=() code=0 beside=
  local -x RINGFENCE_TEST_REACHED
  RINGFENCE_TEST_REACHED=$(mktemp -d "$scratch/reached.XXXXXX")
  declared=$(go run ./ring/util/mutants/overlay .cache/mutants)
  flags=(-overlay .cache/mutants/overlay.json -run "$(tests_of mutants | match_tests)")

  for package; do
    if [ "$package" = "$sim" ]; then
      slow_test -tags mutant "${flags[@]}" "$sim" -sim.hits=0 &
      beside=$!
    else
      rest+=("$package")
    fi
  done
  if [ ${#rest[@]} -gt 0 ]; then
    slow_test -tags slow,long,mutant "${flags[@]}" "${rest[@]}" || code=1
  fi
  if [ -n "$beside" ]; then wait "$beside" || code=1; fi

  # A mutant's test may stand in any package, so only a run of all can tell.
  [[ $code = 0 && $# -eq $(packages_mutants | wc -l) ]] || return "$code"
  check_reached "$declared"
}

# check_reached NAMES fails for each mutant whose weakened code no process has run.
check_reached() {
  local name code=0
  for name in $1; do
    [ ! -e "$RINGFENCE_TEST_REACHED/$name" ] || continue
    echo "no test reached the mutant $name while it was on; add such a test, or remove the mutant"
    code=1
  done
  return "$code"
}

packages_locks() {
  dirs_with '^func Test' '*_test.go' |
    grep -xE -e 'actor/(actortest|host|workers/(js|serve(/.*)?)|sqlite|stock)' \
      -e 'node(/deploy|/nodetest)?|ring/(gossip|util/(freeport|hedge))|store(/replica)?|transport/.*'
}

step_locks() { LOCKS_SKIP=$(match_unrepeated) .ci/locks "$@"; }

packages_fuzz() { dirs_with '^func Fuzz' '*_test.go'; }

# Each target gets so many inputs, not so many seconds: before Go 1.27 the coordinator can take its
# own deadline for a failure (go.dev/issue/75804).
step_fuzz() {
  local package target code=0
  for package; do
    for target in $(sed -nE 's/^func (Fuzz\w*).*/\1/p' "$package"/*_test.go | xargs); do
      echo "$package $target"
      go test -tags slow "$package" -vet=off -run '^$' -fuzz "^$target\$" \
        -fuzztime "${FUZZ_RUNS:-5000}x" || code=1
    done
  done
  return "$code"
}

# Each test keeps a CPU busy with its load.
step_upgrade() {
  need_node26
  run_own_tests -parallel "$(nproc)"
}

step_large() { run_own_tests; }

step_whole() { run_own_tests; }

step_memory() { run_own_tests; }

step_memory_cgo() { step=memory size=quick with_cgo step_memory; }

files_systemd() {
  printf '%s\n' cmd/ringfence/deploy/ringfence.service \
    cmd/internal/setupcmd/{unit.service.tmpl,{container,sandbox,standby,systemd}_linux_test.go} \
    'actor/workers/js/internal/sandbox/*' \
    cmd/docs/{containers,going-live,setup,standby}.md
}

# The containers have a network of their own, and never see this machine's service manager.
step_systemd() {
  local root=$cache/trixie programs=$PWD/.cache/systemd old
  need 'command -v debootstrap && command -v pgrep && command -v systemd-analyze && command -v ip' \
    debootstrap procps systemd iproute2
  if [ ! -d "$root" ]; then
    rm -rf "$root.new"
    debootstrap --variant=minbase \
      --include=systemd,systemd-sysv,systemd-container,dbus,sudo,curl,ca-certificates \
      trixie "$root.new" >/dev/null
    mv "$root.new" "$root"
  fi

  old=$(binary_of "$last_release")
  go build -o "$programs/new" ./cmd/ringfence
  cp -f "$old" "$programs/old"
  git show "$last_release:cmd/ringfence/deploy/ringfence.service" >"$programs/old.service"
  RINGFENCE_TEST_DEBIAN=$root RINGFENCE_TEST_PROGRAMS=$programs run_own_tests
}

step_flows() { run_own_tests; }

step_workflows() { run_own_tests; }

step_workflows_v8() {
  need_node26
  run_own_tests
}

step_zones() { run_own_tests; }

step_damage() {
  need 'command -v strace' strace
  run_own_tests
}

# Its seeds mostly wait, so they run side by side.
step_drill() {
  need 'command -v strace' strace
  need 'command -v ip' iproute2
  binary_of "$last_release" >/dev/null # while its modules can be fetched
  run_own_tests -parallel 10
}

step_licences() { go run -C .ci/licences . "$PWD"; }

# The generator's packages run no script of their own.
step_web() {
  need 'command -v npm' npm
  need 'command -v chromium' chromium
  npm install --prefix .cache/npm --ignore-scripts --no-audit --no-fund \
    @hey-api/openapi-ts@0.90.7 typescript@5.9 >/dev/null
  run_own_tests
}

step_rollout() {
  need 'command -v chromium' chromium
  run_own_tests
}

step_soak() { run_own_tests; }

step_v8() {
  need_node26
  RINGFENCE_TEST_ENGINE=v8 slow_test ./actor/workers/js/engine
  run_own_tests
  NODE_MAJOR=24 need_node26
  must_run slow_test ./actor/workers/js -run 'V8(Answers|Runs|Reaches|KeepsTheGates)'
}

step_js_v8() {
  need_node26
  # The tests of the step streams run no Worker, and need the Node.js of their record.
  RINGFENCE_TEST_ENGINE=v8 slow_test ./actor/workers/{js,js/internal/generated,workflow} \
    -skip "$(tests_of 'streams|generated' | match_tests)"
  run_own_tests
}

step_js_sandbox() {
  RINGFENCE_TEST_ENGINE=sandbox slow_test ./actor/workers/{js,js/internal/generated} \
    -skip "$(tests_of 'streams|generated|v8' | match_tests)"
}

step_rollout_v8() {
  need_node26
  run_own_tests
}

step_soak_v8() {
  need_node26
  run_own_tests
}

step_js() {
  need 'command -v npm' npm
  .ci/js/check.sh
}

step_nginx() {
  need 'command -v chromium' chromium
  need 'command -v nginx || [ -x /usr/sbin/nginx ]' nginx
  run_own_tests
}

# The site must work without other hosts, so the browser gets none.
step_site() {
  need 'command -v chromium && command -v ip' chromium iproute2
  need_mdbook
  go run -exec "$PWD/.ci/offline" ./.ci/site build
  run_own_tests -exec "$PWD/.ci/offline"
}

step_shells() {
  need 'command -v zsh && command -v fish && [ -e /usr/share/bash-completion/bash_completion ]' \
    zsh fish bash-completion
  run_own_tests
}

# It also starts the pods of the kustomization, without Kubernetes.
files_containers() {
  printf '%s\n' cmd/ringfence/deploy/{Dockerfile,'compose*','k*.yaml'} \
    .ci/{'containers/*',isolation.sh} cmd/docs/containers.md
}

step_containers() {
  local programs=$PWD/.cache/containers old
  local packages=(podman runc netavark aardvark-dns iptables iproute2 curl jq)
  need "dpkg -s ${packages[*]}" "${packages[@]}"
  need 'command -v dockerd' docker.io # Docker's own package will do, and conflicts with this one
  need_conda docker-compose docker-compose
  need_conda traefik traefik
  need_conda kubectl kubernetes-client
  need_node26

  old=$(binary_of "$last_release")
  go build -o "$programs/new" ./cmd/ringfence
  isolate .ci/containers/check "$programs/new" "$old"
}

files_kubernetes() {
  printf '%s\n' cmd/ringfence/deploy/{'chart/templates/*','chart/values*',kubernetes.yaml} \
    .ci/{'kubernetes/*',isolation.sh} cmd/docs/containers.md
}

step_kubernetes() {
  local programs=$PWD/.cache/kubernetes old
  need_kubernetes
  need 'command -v jq && command -v curl' jq curl

  old=$(binary_of "$last_release")
  go build -o "$programs/new" ./cmd/ringfence
  go build -o "$programs/classes" ./bench/sql
  go build -o "$programs/visitors" ./.ci/kubernetes/visitors
  BINARY=$programs/new OLD_BINARY=$old CLASSES_BINARY=$programs/classes \
    VISITORS=$programs/visitors RELEASE=$last_release \
    .ci/kubernetes/cluster .ci/kubernetes/check
}

step_deploy() {
  need_promtool
  need 'command -v systemd-analyze' systemd
  need_conda helm kubernetes-helm
  test_module .ci/deploy
}

# Only this machine's binary can run here, so the others are built only with RELEASE_PLATFORMS=all.
step_release() {
  local binary selection=(--host)
  need 'command -v npm' npm
  need 'command -v skopeo && command -v umoci' skopeo umoci
  need_conda helm kubernetes-helm

  if [ "${RELEASE_PLATFORMS:-}" = all ]; then selection=(); fi
  with_own_flags .ci/release/build "${selection[@]}"
  with_own_flags must_run test_module .ci/release
  binary=$(echo "$PWD/dist/ringfence_linux_$(go env GOHOSTARCH)"*/ringfence)
  must_run slow_test "$clusters" -run '^TestKill$' -kill.binary "$binary"
}

step_standby() {
  need 'command -v curl && command -v ip' curl iproute2
  need_conda weed seaweedfs
  run_own_tests
}

step_postfix() {
  need 'command -v ip' iproute2
  need_postfix
  need 'dpkg -s sasl2-bin libsasl2-modules' sasl2-bin libsasl2-modules # for logins at Postfix
  need_exim
  run_own_tests
}

step_mirror() {
  need 'command -v sqlite3 && command -v ip' sqlite3 iproute2
  need_conda datasette datasette
  need_conda duckdb duckdb-cli
  run_own_tests
}

step_s3() {
  need 'command -v curl' curl
  need_conda weed seaweedfs
  wrapper=.ci/with-s3 run_own_tests
}

# Debian and conda-forge have no collector that accepts OTLP, so it is built from its Go modules.
step_traces() {
  go build -C .ci/collector -o "$PWD/.cache/collector" .
  RINGFENCE_TEST_COLLECTOR=$PWD/.cache/collector run_own_tests
}

step_space() { run_own_tests -space.mb 200 -space.overwrite 200; }

# ENGINE=v8 runs the Workers on V8, and leaves out Wrangler, whose answers do not depend on that.
conform() {
  if [ "${ENGINE:-}" = v8 ]; then
    need_node26
    set -- "$@" -conform.engine v8
  fi
  must_run slow_test -exec "$PWD/.ci/offline" ./cmd/internal/e2e/conform "$@"
}

# RECORD=PATTERN first records the projects with such names.
step_workerd() {
  local dir=$PWD/.cache/workers names=workerd
  need_packages libraries "$dir"
  if [ -n "${RECORD:-}" ]; then
    conform -conform.npm "$dir" -run "^TestWrangler\$/^($RECORD)\$" -conform.record
  fi
  # Otherwise the step processes has our own projects.
  if [ -n "${RECORD:-}${ENGINE:-}" ]; then names='workerd|slow'; fi
  conform -conform.npm "$dir" \
    -run "$(tests_of "$names" | grep '/conform ' | match_tests)/^(${RECORD:-.*})\$"
  must_run slow_test -exec "$PWD/.ci/offline" ./actor/workers/js \
    -run '^TestSizesAreThoseOfWorkerd$' -sizes.npm "$dir"
}

step_streams() {
  need_node22
  run_own_tests
}

# The seeds follow from the commit, so each run tries new programs.
step_generated() {
  local dir=$PWD/.cache/workers
  need_packages libraries "$dir"
  need_node26
  run_own_tests -exec "$PWD/.ci/offline" -generated.npm "$dir" -generated.count 2000 \
    -generated.first "$((16#$(git rev-parse HEAD | cut -c1-7)))"
}

step_transcripts() {
  need_packages libraries "$PWD/.cache/workers"
  run_own_tests -exec "$PWD/.ci/offline" -conform.npm "$PWD/.cache/workers"
}

step_wrangler() {
  local dir=$PWD/.cache/wrangler
  need_packages ../../workerstest/testdata/wrangler "$dir"
  run_own_tests -exec "$PWD/.ci/offline" -wrangler.npm "$dir"
}

step_workerd_v8() { ENGINE=v8 step_workerd; }

# APPS=PATTERN runs only the apps with such names, and RECORD=PATTERN also records them. ROUNDS=N
# runs only the disturbances, N times each.
step_apps() {
  local dir=$PWD/.cache/apps only=${RECORD:-${APPS:-}}
  need_packages apps "$dir"
  # The packages that these depend on are those of the templates' day too.
  need_packages apps/astro5 "$dir-own/astro5" --before 2026-08-14
  need_packages apps/next "$dir-own/next" --before 2026-08-14
  need_postgres
  if [ -n "$only" ]; then
    conform -conform.apps "$dir" -run "^TestApps\$/^($only)\$" ${RECORD:+-conform.record}
  elif [ -n "${ROUNDS:-}" ]; then
    conform -conform.apps "$dir" -run DisturbedApps -conform.rounds "$ROUNDS" \
      -timeout "$((10 + 5 * ROUNDS))m"
  else
    # Wrangler cannot choose the engine.
    conform -conform.apps "$dir" -run "$(tests_of apps | match_tests)" ${ENGINE:+-skip UploadedApps}
  fi
}

step_apps_v8() { ENGINE=v8 step_apps; }

step_peers() { test_module bench/peers; }

step_libraries() { test_module actor/sqlite/libraries; }

# It cannot be isolated, because the tutorial's `go mod tidy` asks the module proxy. With cgo, nodes
# use another allocator in Pebble and another GOGC, so they are also killed under load.
step_first() {
  with_cgo run_own_tests
  with_cgo go build -ldflags=-w -o "$scratch/with-cgo" ./cmd/ringfence
  must_run slow_test "$clusters" -run '^TestKill$' -kill.binary "$scratch/with-cgo"
}

# The machine may have other work, so a time fails only at three times its limit.
step_nemesis() {
  local old
  [ "$(id -u)" -eq 0 ] || { echo 'network namespaces need root' && exit 1; }
  need 'command -v ip && command -v nft' iproute2 nftables
  unshare --net nft list ruleset >/dev/null
  old=$(binary_of "$last_release")

  run_own_tests -nemesis -nemesis.install -nemesis.times=false -nemesis.release "$old"
  must_run slow_test ./cmd/internal/e2e/nemesis -nemesis -nemesis.tls -nemesis.times=false \
    -run '^TestCutAll$'
}
