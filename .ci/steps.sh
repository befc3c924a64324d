# shellcheck shell=bash disable=SC2154 # .ci/runner.sh sets release, cache and unavailable
# The commands of the steps of .ci/run. A step ends at its first command that fails.

module=$(go list -m)
# The other modules. .ci/compat is left out: it stays as users wrote it, and its step vets it.
modules=(.ci/apidiff .ci/deploy .ci/licences bench/peers actor/sqlite/libraries)
staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2
# All checks, less those of style in which this repository differs. node/internal/tree holds where
# the package comment stands.
checks='all,-ST1000,-ST1003,-ST1016,-ST1020,-ST1021,-ST1022'
# Slow tests that have a step of their own, because they need other programs or old commits.
own_step='TestUpgrade($|Of|Drops|Keeps|WithZones|WithWorkers|Refuses)|KillZones|FlowsUnderFaults|TestFirst|Browser|Script$|ScriptConnect|ScriptIsExact|Generated|ConsoleUnderLoad|ShellsCom'

slow_test() { go test -tags slow -vet=off -count=1 -timeout 30m "$@"; }

# dirs_with PATTERN GLOB prints the packages of the module with a file that matches both.
dirs_with() {
  git grep --untracked -lE "$1" -- "$2" ':!.ci' ':!bench/peers' ':!actor/sqlite/libraries' |
    xargs -n1 dirname | sort -u
}

# need TEST PACKAGE… installs Debian packages unless the test passes, or ends the step as not run.
need() {
  eval "$1" >/dev/null 2>&1 && return
  { apt-get update -q && apt-get install -y -q --no-install-recommends "${@:2}"; } >/dev/null 2>&1 &&
    return
  echo "cannot install ${*:2}: install them, or run as root"
  exit "$unavailable"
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
  for m in "${modules[@]}"; do (cd "$m" && "$@" ./...); done
}

step_vet() { lint go vet; }

step_staticcheck() { lint go run "$staticcheck" -checks "$checks"; }

step_macos() { GOOS=darwin GOARCH=arm64 go vet -tags slow ./...; }

step_test() { go test ./...; }

# checkout COMMIT prints a directory with the files of a commit. Its place is fixed, so that the
# compiler's cache knows it in the next run and in other clones.
checkout() {
  local dir=$cache/$1 new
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
  local first last
  first=$(checkout 74cef54)
  last=$(checkout "$release")
  go test -C .ci/apidiff ./...
  go run -C .ci/apidiff . "$first" "$PWD"
  go run -C .ci/apidiff . -all "$last" "$PWD"
}

step_compat() { .ci/compat/check.sh; }

step_kill() {
  slow_test ./cmd -run '^Test(Kill|RollingRestart)$' -v -kill.rounds=3
  slow_test ./cmd/ringfence -run '^TestFirstCommands$' -v
}

# Each test binary gets one processor. In Go 1.26 all timers of a synctest bubble share one context
# of the detector, which crashes if two threads fire timers at once (go.dev/issue/78156). The detector
# still finds races, because it looks for missing synchronisation and not for overlap in time. The
# nodes that cmd starts use all processors.
detect() { slow_test -race -cpu 1 -parallel 1 -skip "$own_step|WithLongEvents" "$@"; }

# With the detector, QuickJS takes over 7 minutes to compile. So the packages that link it have the
# detector only in the code around it.
engine='actor/js(/.*)?|cmd/(internal/preview|workers/conform|wrangler)|node/nodetest|transport/web/worker'
detect_around_engine() { detect -gcflags='modernc.org/...=-race=false -d=checkptr=0' "$@"; }

raced=(actor/host store/replica transport/client transport/tcp)

step_race() { detect "${raced[@]/#/./}"; }

# Pure code, the simulation, examples and tests that build other programs would only spend the
# detector's time.
packages_race_more() {
  local others='ring|node/(sim|internal/tree)|store/audit|actor/host/tenure|actor/examples/.*'
  others+="|cmd/(gen|ringfence|nemesis|workers)|node/admin/console|$(IFS='|' && echo "${raced[*]}")"
  dirs_with '^func Test' '*_test.go' | grep -vxE "$others|$engine" |
    timed race 20 cmd=350 node=200 store=140 bench=70 transport=70 \
      node/{admin,overlay}=55 actor/{actortest,sqlite}=35 transport/web=35
  # Any of these may be the first, which compiles the engine once more.
  dirs_with '^func Test' '*_test.go' | grep -xE "$engine" |
    timed race 180 actor/js=260 node/nodetest=280
}

# Whole clusters take ten times as long with the detector, so cmd and nodetest run only a test for
# each kind of load.
step_race_more() {
  local cmd='Kill|Rolling|Authority|IdleAndSlow|Backup|FromOutside|Gateway|Verify|DevFromC'
  local nodetest='OutliveDeaths|CallsThatCross|StopCutsNothing|LockWhile|StopAndAdd|UpdateWhile'
  local package rest=() linked=() code=0 beside=
  for package; do
    case $package in ./cmd | ./node/nodetest) continue ;; esac
    if [[ $package =~ ^\./($engine)$ ]]; then linked+=("$package"); else rest+=("$package"); fi
  done
  if [ ${#rest[@]} -gt 0 ]; then detect "${rest[@]}" || code=1; fi
  if [ ${#linked[@]} -gt 0 ]; then detect_around_engine "${linked[@]}" || code=1; fi
  if [[ " $* " = *' ./node/nodetest '* ]]; then
    { renice -n 10 -p "$BASHPID" >/dev/null &&
      detect_around_engine ./node/nodetest -run "$nodetest"; } &
    beside=$!
  fi
  if [[ " $* " = *' ./cmd '* ]]; then detect ./cmd -run "$cmd" || code=1; fi
  if [ -n "$beside" ]; then wait "$beside" || code=1; fi
  return "$code"
}

step_simulation() {
  local first=$((16#$(git rev-parse HEAD | cut -c1-6)))
  seeds 40 "$first" 'Corpus|Moments|TestWork'
}

step_seeds() {
  seeds 300 1 'SameSeed|Sockets|PorcupineAgrees' &&
    slow_test ./node/sim -run '^TestSeeds$' -sim.profile=work -sim.seeds=40 -sim.seconds=40
}

# seeds N FIRST OTHERS runs N seeds of the simulation and other tests of it. One simulation uses one
# processor, so the other tests run beside it.
seeds() {
  local code=0
  slow_test ./node/sim -run '^TestSeeds$' "-sim.seeds=$1" "-sim.first=$2" &
  slow_test ./node/sim -run "$3" || code=1
  wait $! && return "$code"
}

# timed STEP SECONDS DIR=SECONDS… turns a list of packages into the lines that `each` wants. A
# package is due if its own directory has changed. Quick packages come first.
timed() {
  local dir seconds special
  while read -r dir; do
    seconds=$2
    for special in "${@:3}"; do [ "${special%=*}" != "$dir" ] || seconds=${special#*=}; done
    echo "$1-$dir $seconds $dir $dir"
  done | sort -s -n -k2,2
}

# with_imports makes each package of such lines due if a package that its tests link has changed.
with_imports() {
  local imports record seconds dir
  imports=$(go list -tags slow,mutant -test -f '{{.ImportPath}} {{join .Deps " "}}' ./...)
  while read -r record seconds dir _; do
    echo "$record $seconds $dir $(grep "^$module/$dir.test " <<<"$imports" | tr ' ' '\n' |
      sed -n "s|^$module/||p" | grep -vE '\.test|_test$' | sort -u | paste -sd' ')"
  done
}

packages_slow() {
  dirs_with 'slowtest\.|^//go:build slow' '*_test.go' | grep -vxE 'cmd/ringfence|node/admin/console' |
    timed slow 8 cmd=190 node/nodetest=150 node=50 node/sim=45 actor/host=25 store/replica=30 \
      cmd/workers=90 actor/js=60 transport/web=55
}

step_slow() { slow_test -skip "$own_step" "$@"; }

packages_importers() { packages_slow | with_imports; }

step_importers() { step_slow "$@"; }

packages_mutants() {
  dirs_with '^func Test.*Mutants' '*_test.go' | timed mutants 20 node/sim=145 node/nodetest=30 |
    with_imports
}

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

# Whole clusters take the locks of all packages, so they are due after a change in any of those.
packages_locks() {
  dirs_with '^func Test' '*_test.go' |
    grep -xE 'actor/(actortest|host|js|sqlite|stock)|node/deploy|ring/gossip|store(/replica)?|transport/.*' |
    timed locks 15
  printf '%s\n' node node/nodetest | timed locks 110 | with_imports
}

step_locks() { LOCKS_SKIP=$own_step .ci/locks "$@"; }

packages_fuzz() { dirs_with '^func Fuzz' '*_test.go' | timed fuzz 30 actor/codec=60 store/replica=70; }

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

step_upgrade() { slow_test ./cmd -run '^TestUpgrade' -v "-upgrade.from=$release"; }

step_flows() { slow_test ./cmd -run '^TestFlowsUnderFaults$' -v; }

step_zones() { slow_test ./cmd -run '^TestKillZones$' -v; }

step_licences() { go run -C .ci/licences . "$PWD"; }

# The generator's packages run no script of their own.
step_web() {
  need 'command -v npm' npm
  need 'command -v chromium' chromium
  npm install --prefix .cache/npm --ignore-scripts --no-audit --no-fund \
    @hey-api/openapi-ts@0.90.7 typescript@5.9 >/dev/null
  slow_test -v -run 'Script|Generated|Browser' ./transport/web ./actor/examples/{shop,chat,editor} \
    ./node/admin/console ./cmd/workers -skip ThroughDeployments
  slow_test -v -run ConsoleUnderLoad ./node/admin/console
}

step_rollout() {
  need 'command -v chromium' chromium
  slow_test -v -run ThroughDeployments ./cmd/workers
}

step_js() {
  need 'command -v npm' npm
  .ci/js/check.sh
}

step_nginx() {
  need 'command -v chromium' chromium
  need 'command -v nginx || [ -x /usr/sbin/nginx ]' nginx
  slow_test -v -run Browser ./cmd/docs
}

step_shells() {
  need 'command -v zsh && command -v fish && [ -e /usr/share/bash-completion/bash_completion ]' \
    zsh fish bash-completion
  slow_test ./cmd -run ShellsComplete -v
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
  exit "$unavailable"
}

step_deploy() {
  need_promtool
  need 'command -v systemd-analyze' systemd
  go test -C .ci/deploy -count=1 -v -timeout 20m ./...
}

# need_weed installs SeaweedFS into the cache, unless it is on the PATH. Debian does not have it.
need_weed() {
  PATH=$PATH:$cache/seaweedfs/bin
  command -v weed >/dev/null && return
  micromamba create -y -q -p "$cache/seaweedfs" -c conda-forge seaweedfs >/dev/null 2>&1 && return
  echo 'cannot install SeaweedFS: put weed or micromamba on the PATH'
  exit "$unavailable"
}

step_s3() {
  need 'command -v curl' curl
  need_weed
  .ci/with-s3 go test -tags slow -vet=off -count=1 -timeout 20m -p 1 -v ./store/backup/bucket \
    ./actor/examples/bank -run '^Test(Conformance|MomentsAddUp)$'
}

step_space() { slow_test ./cmd -run 'TestSpace$' -v -space.mb 200 -space.overwrite 200; }

# The packages stay in .cache.
step_workerd() {
  local pinned=cmd/workers/conform/testdata/libraries/package.json dir=$PWD/.cache/workers
  need 'command -v npm' npm
  if ! cmp -s "$pinned" "$dir/installed"; then
    mkdir -p "$dir" && cp "$pinned" "$dir"
    npm install --prefix "$dir" --legacy-peer-deps --ignore-scripts --no-audit --no-fund \
      --no-update-notifier --loglevel error || exit "$unavailable"
    cp "$pinned" "$dir/installed"
  fi
  go test -count=1 -timeout 10m ./cmd/workers/conform -conform.npm "$dir"
}

step_peers() { go test -C bench/peers -count=1 -timeout 10m ./...; }

# GORM's dialect imports a driver in C, which nothing here uses.
step_libraries() { CGO_ENABLED=0 go test -C actor/sqlite/libraries -count=1 ./...; }

# What it compiles stays in .cache.
step_first() { slow_test ./cmd/ringfence -run FirstProgram -v; }

# The scenarios that tell right from wrong and not quick from slow, without limits of time: other
# work may be on the machine. cmd/nemesis/README.md has all of them.
step_nemesis() {
  local probe=rf-probe-$$
  [ "$(id -u)" -eq 0 ] || { echo 'network namespaces need root' && exit "$unavailable"; }
  need 'command -v ip && command -v nft' iproute2 nftables
  { ip netns add "$probe" && ip netns exec "$probe" nft list ruleset >/dev/null &&
    ip netns del "$probe"; } || exit "$unavailable"
  slow_test ./cmd/nemesis -v -nemesis -nemesis.install -nemesis.times=false -run \
    '^Test(Sweep|Leftovers|Stale|CutAll|Power|Full|Quota|Files|Sync|Relay|Damage|Hosts|Deadly|Stall)$'
  slow_test ./cmd/nemesis -v -nemesis -nemesis.tls -nemesis.times=false -run '^TestCutAll$'
}
