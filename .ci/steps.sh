# shellcheck shell=bash
# The commands of the steps of .ci/run. A step ends at its first command that fails.

# The releases, by commit: a clone may lack the tags.
releases=(d2ba972 dd68c7d 6d8dae89 b27f2b41) # 0.1.0 to 0.4.0
# Tools and the files of releases are kept here.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringfence-ci
# The other modules. .ci/compat is left out: it stays as users wrote it, and its step vets it.
modules=(.ci/{apidiff,collector,deploy,licences,platforms,release}
  bench/peers actor/sqlite/libraries)
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2
# All checks, less those of style in which this repository differs. node/internal/tree holds where
# the package comment stands.
checks='all,-ST1000,-ST1003,-ST1016,-ST1020,-ST1021,-ST1022'
# Slow tests that have a step of their own, because they need minutes, other programs or old commits.
own_step='TestUpgrade($|Of|Drops|Keeps|Levels|WithZones|WithWorkers|Refuses|Never)|KillZones|FlowsUnderFaults|TestSoak|TestFirst|Browser|Script$|ScriptConnect|ScriptIsExact|Generated|ShellsCom'
own_step+='|TestUpgradeIgnores'
own_step+='|TestV8Rollout|WorkflowsThroughFaults' # TestSoak above also matches TestSoakV8

# The tests that run the commands as processes.
clusters=./cmd/internal/clustertest

slow_test() { go test -tags slow -vet=off -count=1 -timeout 60m "$@"; }

# must_run COMMAND… runs go test -v, and fails if it skipped a test or found none. Tests skip when
# a tool is missing, and a pattern outlives a renamed test: either would pass with nothing checked.
must_run() {
  "$@" -v | awk '
    { print; fflush() }
    /^--- SKIP|\[no tests to run\]/ { missed = missed "\n" $0 }
    END { if (missed) { print "these did not run:" missed; exit 1 } }'
}

# dirs_with PATTERN GLOB prints the packages of the module with a file that matches both.
dirs_with() {
  git grep --untracked -lE "$1" -- "$2" ':!.ci' ':!bench/peers' ':!actor/sqlite/libraries' |
    xargs -n1 dirname | sort -u
}

# need TEST PACKAGE… installs Debian packages unless the test passes.
need() {
  eval "$1" >/dev/null 2>&1 && return
  { apt-get update -q && apt-get install -y -q --no-install-recommends "${@:2}"; } >/dev/null 2>&1 &&
    return
  echo "cannot install ${*:2}: install them, or run as root"
  exit 1
}

step_fmt() {
  local files
  files=$(git ls-files -z --cached --others --exclude-standard '*.go' ':!.ci/compat' |
    xargs -0 gofmt -l)
  [ -z "$files" ] || { printf 'run gofmt -w on:\n%s\n' "$files" && return 1; }
}

step_tidy() {
  local m
  for m in . "${modules[@]}"; do
    go -C "$m" mod tidy -diff || { echo "run go mod tidy in $m" && return 1; }
  done
}

# lint COMMAND… runs a linter on all code: with the slow tests, with the mutants, in each module.
lint() {
  local m
  "$@" -tags slow ./... ./.ci/lockorder/{mutex,rewrite}
  # shellcheck disable=SC2046 # one argument per package
  "$@" -tags mutant $(dirs_with '^//go:build mutant' '*.go' | sed 's|^|./|')
  for m in "${modules[@]}"; do (cd "$m" && "$@" -tags slow ./...); done
}

step_vet() { lint go vet; }

step_staticcheck() { lint go run "$staticcheck" -checks "$checks"; }

step_macos() { GOOS=darwin GOARCH=arm64 go vet -tags slow ./...; }

# emulate TEST OS ARCH FILE builds the command for a platform and for this machine, and runs a test
# of .ci/platforms on both. The flags are those of a release, whose build then finds all compiled.
emulate() {
  local dir=$PWD/.cache/platforms
  [ "$(go env GOHOSTARCH)" = amd64 ] || { echo 'the emulators need an amd64 machine' && exit 1; }
  need 'command -v ip' iproute2
  go build -o "$dir/native" ./cmd/ringfence
  CGO_ENABLED=0 GOOS=$2 GOARCH=$3 go build -trimpath -o "$dir/$4" ./cmd/ringfence
  (cd .ci/platforms && must_run slow_test -exec "$PWD/../offline" . -run "$1" -binaries "$dir")
}

step_windows() {
  need 'command -v wine && command -v wineserver' wine wine64
  need 'command -v x86_64-w64-mingw32-ld' binutils-mingw-w64-x86-64
  emulate Windows windows amd64 ringfence.exe
}

step_arm64() {
  need 'command -v qemu-aarch64' qemu-user
  emulate ARM64 linux arm64 arm64
}

step_test() { go test ./...; }

# The test also compares with the last release's table, which must stay as that release has it.
step_costs() {
  local release
  release=$(checkout "${releases[-1]}")
  cmp "$release/node/nodetest/testdata/costs.txt" node/nodetest/testdata/costs-[0-9]*.txt
  must_run slow_test ./node/nodetest -run '^TestCosts$'
}

# checkout COMMIT prints a directory with the files of a commit. Its place is fixed, so that the
# compiler's cache knows it in the next run and in other clones.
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

# The first version promised the public packages. Since 0.1.0 the names of all packages stay.
step_api() {
  local release old
  go test -C .ci/apidiff ./...
  old=$(checkout 74cef54)
  go run -C .ci/apidiff . "$old" "$PWD"
  for release in "${releases[@]}"; do
    old=$(checkout "$release")
    go run -C .ci/apidiff . -all "$old" "$PWD"
  done
}

step_compat() { .ci/compat/check.sh; }

step_kill() {
  must_run slow_test "$clusters" -run '^Test(Kill|RollingRestart)$' -kill.rounds=3
  must_run slow_test ./cmd/ringfence -run '^TestFirstCommands$'
}

# Each test binary gets one processor. In Go 1.26 all timers of a synctest bubble share one context
# of the detector, which crashes if two threads fire timers at once (go.dev/issue/78156). The detector
# still finds races, because it looks for missing synchronisation and not for overlap in time. The
# nodes that clustertest starts use all processors.
detect() { slow_test -race -cpu 1 -parallel 1 -skip "$own_step|WithLongEvents" "$@"; }

# With the detector, QuickJS takes over 7 minutes to compile. So the packages that link it have the
# detector only in the code around it.
engine='actor/js(/.*)?|cmd/(internal/preview|workers/conform|wrangler)|node/nodetest|transport/web/worker'
engine+='|cmd/otel|actor/stores/trigger|actor/flow/workflow'
detect_around_engine() { detect -gcflags='modernc.org/...=-race=false -d=checkptr=0' "$@"; }

raced=(actor/host store/replica transport/client transport/tcp)

step_race() { detect "${raced[@]/#/./}"; }

# Pure code, the simulation, examples and tests that build other programs would only spend the
# detector's time.
packages_race_more() {
  local others='ring|node/(sim|internal/tree)|store/audit|actor/host/tenure|actor/examples/.*'
  others+="|cmd/(gen|ringfence|nemesis|workers)|node/admin/console|$(IFS='|' && echo "${raced[*]}")"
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
  seeds 40 "$first" 'Corpus|Moments|TestWork|Batched|Progress|SickNodes|Overtaking'
}

step_model() {
  need 'command -v spin && command -v gcc' spin gcc libc6-dev
  .ci/model
}

step_seeds() {
  local profile
  for profile in slowdowns pairs sick-nodes overtaking overtaken-leases overtaken-changes; do
    slow_test ./node/sim -run '^TestSeeds$' "-sim.profile=$profile" -sim.seeds=24 || return
  done
  seeds 300 1 'SameSeed|Sockets|PorcupineAgrees' &&
    slow_test ./node/sim -run '^TestSeeds$' -sim.profile=work -sim.seeds=40 -sim.seconds=40 &&
    slow_test ./node/sim -run '^TestSeeds$' -sim.profile=work-limits -sim.seeds=20 -sim.seconds=40
}

# seeds N FIRST OTHERS runs N seeds of the simulation and other tests of it. One simulation uses one
# processor, so the other tests run beside it.
seeds() {
  local code=0
  slow_test ./node/sim -run '^TestSeeds$' "-sim.seeds=$1" "-sim.first=$2" &
  slow_test ./node/sim -run "$3" || code=1
  wait $! && return "$code"
}

packages_slow() {
  dirs_with 'slowtest\.|^//go:build slow' '*_test.go' | grep -vxE 'cmd/ringfence|node/admin/console'
}

step_slow() {
  # Without it, the round trip of d1 export would skip.
  [[ " $* " != *' ./actor/stores/d1 '* ]] || need 'command -v sqlite3' sqlite3
  slow_test -skip "$own_step" "$@"
}

packages_mutants() { dirs_with '^func Test.*Mutants' '*_test.go'; }

# Only whether each mutant is caught: counting how often (-sim.hits) is for a longer run.
step_mutants() {
  local package rest=() code=0 beside=
  for package; do
    if [ "$package" = ./node/sim ]; then
      go test -tags mutant -vet=off -count=1 -timeout 60m ./node/sim -run Mutants -v -sim.hits=0 &
      beside=$!
    else
      rest+=("$package")
    fi
  done
  if [ ${#rest[@]} -gt 0 ]; then slow_test -tags slow,mutant -run Mutants "${rest[@]}" || code=1; fi
  if [ -n "$beside" ]; then wait "$beside" || code=1; fi
  return "$code"
}

packages_locks() {
  dirs_with '^func Test' '*_test.go' | grep -xE -e 'actor/(actortest|host|js|sqlite|stock)' \
    -e 'node(/deploy|/nodetest)?|ring/gossip|store(/replica)?|transport/.*'
}

step_locks() { LOCKS_SKIP=$own_step .ci/locks "$@"; }

packages_fuzz() { dirs_with '^func Fuzz' '*_test.go'; }

# Each target gets so many inputs, not so many seconds: before Go 1.27 the coordinator can take its
# own deadline for a failure (go.dev/issue/75804).
step_fuzz() {
  local package target code=0
  for package; do
    for target in $(sed -nE 's/^func (Fuzz\w*).*/\1/p' "$package"/*_test.go | xargs); do
      echo "$package $target"
      go test "$package" -vet=off -run '^$' -fuzz "^$target\$" -fuzztime "${FUZZ_RUNS:-5000}x" ||
        code=1
    done
  done
  return "$code"
}

step_upgrade() {
  need_node26
  must_run slow_test "$clusters" -run '^TestUpgrade'
}

step_flows() { must_run slow_test "$clusters" -run '^TestFlowsUnderFaults$'; }

step_workflows() {
  need_node26
  must_run slow_test ./cmd/workers -run '^TestWorkflowsThroughFaults'
}

step_zones() { must_run slow_test "$clusters" -run '^TestKillZones$'; }

step_licences() { go run -C .ci/licences . "$PWD"; }

in_browser=(transport/web actor/examples/{shop,chat,editor} node/admin/console cmd/workers)

# The generator's packages run no script of their own.
step_web() {
  need 'command -v npm' npm
  need 'command -v chromium' chromium
  npm install --prefix .cache/npm --ignore-scripts --no-audit --no-fund \
    @hey-api/openapi-ts@0.90.7 typescript@5.9 >/dev/null
  must_run slow_test "${in_browser[@]/#/./}" -run 'Script|Generated|Browser' -skip ThroughDeployments
}

step_rollout() {
  need 'command -v chromium' chromium
  must_run slow_test -run ThroughDeployments ./cmd/workers
}

step_soak() { must_run slow_test ./cmd/workers -run '^TestSoak$'; }

step_v8() {
  need_node26
  RINGFENCE_TEST_ENGINE=v8 slow_test ./actor/js/engine
  must_run slow_test ./actor/js -run V8
  NODE_MAJOR=24 need_node26
  must_run go test -vet=off -count=1 ./actor/js -run 'V8(Answers|Runs|Reaches|KeepsTheGates)'
}

step_js_v8() {
  local packages
  need_node26
  RINGFENCE_TEST_ENGINE=v8 slow_test ./actor/js ./actor/flow/workflow
  # The step upgrade runs the one such test of clustertest, which would be left with none here.
  packages=$(dirs_with '^func Test\w*V8' '*_test.go' | sed 's|^|./|' |
    grep -vxF -e ./actor/js -e "$clusters")
  # shellcheck disable=SC2086 # one argument per package
  must_run slow_test $packages -run V8 -skip "$own_step"
}

step_rollout_v8() {
  need_node26
  must_run slow_test ./cmd/workers -run '^TestV8RolloutUnderKills$'
}

step_soak_v8() {
  need_node26
  must_run slow_test ./cmd/workers -run '^TestSoakV8$'
}

step_js() {
  need 'command -v npm' npm
  .ci/js/check.sh
}

step_nginx() {
  need 'command -v chromium' chromium
  need 'command -v nginx || [ -x /usr/sbin/nginx ]' nginx
  must_run slow_test -run Browser ./cmd/docs
}

step_shells() {
  need 'command -v zsh && command -v fish && [ -e /usr/share/bash-completion/bash_completion ]' \
    zsh fish bash-completion
  must_run slow_test "$clusters" -run ShellsComplete
}

# need_promtool unpacks promtool into the cache, unless it is on the PATH. Before Debian 13 it is
# part of the package prometheus, whose installation would start a server.
need_promtool() {
  local dir=$cache/promtool
  PATH=$PATH:$dir/usr/bin
  command -v promtool >/dev/null && return
  mkdir -p "$dir"
  (
    cd "$dir" || exit
    apt-get update -q || true # only root may
    { apt-get download promtool || apt-get download prometheus; } && dpkg-deb -x ./*.deb .
    rm -f ./*.deb
  ) >/dev/null 2>&1 || true
  command -v promtool >/dev/null && return
  echo 'cannot fetch promtool: put it on the PATH'
  exit 1
}

step_deploy() {
  need_promtool
  need 'command -v systemd-analyze' systemd
  go test -C .ci/deploy -count=1 -v -timeout 20m ./...
}

# Only this machine's binary can run here, so the others are built only with RELEASE_PLATFORMS=all.
step_release() {
  local binary
  need 'command -v npm' npm
  need 'command -v skopeo && command -v umoci' skopeo umoci
  if [ "${RELEASE_PLATFORMS:-}" = all ]; then .ci/release/build; else .ci/release/build --host; fi
  (cd .ci/release && must_run slow_test .)
  # The other tests' nodes use cgo, and so have another allocator in Pebble and another GOGC.
  binary=$(echo "$PWD/dist/ringfence_linux_$(go env GOHOSTARCH)"*/ringfence)
  must_run slow_test "$clusters" -run '^TestKill$' -kill.rounds=3 -kill.binary "$binary"
}

# need_weed installs SeaweedFS into the cache, unless it is on the PATH. Debian does not have it.
need_weed() {
  PATH=$PATH:$cache/seaweedfs/bin
  command -v weed >/dev/null && return
  micromamba create -y -q -p "$cache/seaweedfs" -c conda-forge seaweedfs >/dev/null 2>&1 && return
  echo 'cannot install SeaweedFS: put weed or micromamba on the PATH'
  exit 1
}

step_s3() {
  need 'command -v curl' curl
  need_weed
  must_run .ci/with-s3 go test -tags slow -vet=off -count=1 -timeout 20m -p 1 \
    ./store/backup/bucket ./store/backup ./actor/examples/bank \
    -run '^Test(Conformance|RestoreWhileATenthOfRequestsFail|MomentsAddUp)$'
}

# Debian and conda-forge have no collector that accepts OTLP, so it is built from its Go modules.
step_traces() {
  go build -C .ci/collector -o "$PWD/.cache/collector" .
  RINGFENCE_TEST_COLLECTOR=$PWD/.cache/collector must_run slow_test ./cmd/otel -run RealCollector
}

step_space() { must_run slow_test "$clusters" -run 'TestSpace$' -space.mb 200 -space.overwrite 200; }

# Wrangler needs Node 22.
need_node22() {
  PATH=$cache/node22/bin:$PATH
  node -e 'process.exit(parseInt(process.versions.node) < 22 ? 1 : 0)' 2>/dev/null && return
  micromamba create -y -q -p "$cache/node22" -c conda-forge nodejs=22 >/dev/null 2>&1 &&
    hash -r && return
  echo 'cannot install Node 22: put it or micromamba on the PATH'
  exit 1
}

# need_node26 puts a Node.js that can run V8 first on the PATH. NODE_MAJOR=24 takes the oldest.
need_node26() {
  local major=${NODE_MAJOR:-26} spec
  PATH=$cache/node$major/bin:$PATH
  [ -x "$cache/node$major/bin/node" ] && hash -r && return
  spec=$([ "$major" = 24 ] && echo 24.16 || echo "$major")
  micromamba create -y -q -p "$cache/node$major" -c conda-forge "nodejs=$spec" >/dev/null 2>&1 &&
    hash -r && return
  node -e 'process.exit(parseInt(process.versions.node) < 25 ? 1 : 0)' 2>/dev/null && return
  echo "cannot install Node $major: put it or micromamba on the PATH"
  exit 1
}

# need_packages KIND DIR installs the packages of the conformance tests of a kind, without running
# their scripts. They stay in DIR, with their lock file, until package.json changes.
need_packages() {
  local pinned=cmd/workers/conform/testdata/$1/package.json dir=$2
  need 'command -v ip' iproute2
  need_node22
  cmp -s "$pinned" "$dir/installed" && return
  mkdir -p "$dir" && cp "$pinned" "$dir"
  npm install --prefix "$dir" --legacy-peer-deps --ignore-scripts --no-audit --no-fund \
    --no-update-notifier --loglevel error
  cp "$dir/package.json" "$dir/installed"
}

# ENGINE=v8 runs the Workers on V8, and leaves out Wrangler, whose answers do not depend on that.
conform() {
  if [ "${ENGINE:-}" = v8 ]; then
    need_node26
    set -- "$@" -conform.engine v8
  fi
  must_run slow_test -exec "$PWD/.ci/offline" ./cmd/workers/conform "$@"
}

# RECORD=PATTERN first records the projects with such names.
step_workerd() {
  local dir=$PWD/.cache/workers skip=Apps
  [ "${ENGINE:-}" != v8 ] || skip='Apps|Wrangler'
  need_packages libraries "$dir"
  if [ -n "${RECORD:-}" ]; then
    conform -conform.npm "$dir" -run "Wrangler/^($RECORD)\$" -conform.record
  fi
  conform -conform.npm "$dir" -run "/^(${RECORD:-.*})\$" -skip "$skip"
}

step_wrangler() {
  local dir=$PWD/.cache/wrangler
  need_packages ../../testdata/wrangler "$dir"
  must_run slow_test -exec "$PWD/.ci/offline" ./cmd/workers -run '^TestWrangler' -wrangler.npm "$dir"
}

step_workerd_v8() { ENGINE=v8 step_workerd; }

# need_postgres installs PostgreSQL into the cache, unless the machine has it. Debian's package
# would start a server.
need_postgres() {
  PATH=$PATH$(printf ':%s' /usr/lib/postgresql/*/bin "$cache/postgresql/bin")
  command -v initdb >/dev/null && return
  micromamba create -y -q -p "$cache/postgresql" -c conda-forge postgresql >/dev/null 2>&1 && return
  echo 'cannot install PostgreSQL: put initdb or micromamba on the PATH'
  exit 1
}

# APPS=PATTERN runs only the apps with such names, and RECORD=PATTERN also records them. ROUNDS=N
# runs only the disturbances, N times each.
step_apps() {
  local dir=$PWD/.cache/apps only=${RECORD:-${APPS:-}}
  need_packages apps "$dir"
  need_postgres
  if [ -n "$only" ]; then
    conform -conform.apps "$dir" -run "^TestApps\$/^($only)\$" ${RECORD:+-conform.record}
  elif [ -n "${ROUNDS:-}" ]; then
    conform -conform.apps "$dir" -run DisturbedApps -conform.rounds "$ROUNDS" \
      -timeout "$((10 + 5 * ROUNDS))m"
  else
    # Wrangler cannot choose the engine.
    conform -conform.apps "$dir" -run Apps ${ENGINE:+-skip UploadedApps}
  fi
}

step_apps_v8() { ENGINE=v8 step_apps; }

step_peers() { go test -C bench/peers -count=1 -timeout 10m ./...; }

# GORM's dialect imports a driver in C, which nothing here uses.
step_libraries() { CGO_ENABLED=0 go test -C actor/sqlite/libraries -count=1 ./...; }

# What it compiles stays in .cache.
step_first() { must_run slow_test ./cmd/ringfence -run FirstProgram; }

# The scenarios that tell right from wrong and not quick from slow, without limits of time: other
# work may be on the machine. cmd/nemesis/README.md has all of them.
step_nemesis() {
  [ "$(id -u)" -eq 0 ] || { echo 'network namespaces need root' && exit 1; }
  need 'command -v ip && command -v nft' iproute2 nftables
  unshare --net nft list ruleset >/dev/null
  slow_test ./cmd/nemesis -v -nemesis -nemesis.install -nemesis.times=false -run \
    '^Test(Sweep|Leftovers|Stale|CutAll|Power|Full|Quota|Files|Sync|Relay|Damage|Hosts|Deadly|Stall)$'
  slow_test ./cmd/nemesis -v -nemesis -nemesis.times=false -run '^TestFarNode$'
  slow_test ./cmd/nemesis -v -nemesis -nemesis.tls -nemesis.times=false -run '^TestCutAll$'
}
