#!/bin/sh
# check.sh [CHECKOUT]   checks the promises of CONTRIBUTING.md for a checkout, by default this one.
#
#   Go packages   programs that use what the manual and the examples of the last release show
#   commands      that release's command line
#   data          what 74cef54 and every release have stored, with one script for each. The programs
#                 vault, archive, depot, harbour, lighthouse and ferry have the classes that read it
#
# Keep every archive. A name or a JSON field that the last release's manual does not show is no
# promise, so it may be removed here along with the product's.
#
# It uses the ports 25000 to 25399, so a second run on this machine waits for the first.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
main=$(cd "${1:-$here/../..}" && pwd)
exec 9>"${TMPDIR:-/tmp}/ringfence-compat.lock"
flock -w 1800 9
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r "$here" "$work/compat" && chmod -R u+w "$work/compat"
cd "$work/compat"
go mod edit -replace "github.com/ringfence/ringfence=$main"
export GOFLAGS="${GOFLAGS:-} -mod=mod"
go vet ./...
go test -vet=off ./...
go build -ldflags=-w -o "$work/" github.com/ringfence/ringfence/cmd/ringfence \
  ./vault ./archive ./depot ./harbour ./lighthouse ./ferry

# The scripts mostly wait for nodes, and each has its own ports, so several run at a time.
# Their errors are printed last, or the end of a log would show only the scripts that passed.
run() { "$@" 2>>"$work/errors" 9>&- || touch "$work/failed"; }
run_commands() { for part; do run python3 -B -m commands "$work" "$part"; done; }

{ run data/open.sh "$work/vault" && run data/d2ba972.py "$work/archive"; } &
{ run data/dd68c7d.py "$work/depot" && run data/6d8dae89.py "$work/harbour"; } &
{ run data/b27f2b41.py "$work/lighthouse" && run data/5f5b2c66.py "$work/ferry"; } &
run data/c7bc31b7.py "$work/ringfence" &
run data/0a3b3656.py "$work/ringfence" &
run_commands cluster flags recovery &
run_commands objects flows stores previews &
wait

cat "$work/errors" >&2
[ ! -e "$work/failed" ]
