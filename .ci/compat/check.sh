#!/bin/sh
# check.sh [CHECKOUT]   checks that everything that worked with 74cef54, d2ba972 (0.1.0), dd68c7d
# (0.2.0), 6d8dae89 (0.3.0), b27f2b41 (0.4.0), 5f5b2c66 (0.5.0) and c7bc31b7 (0.6.0) works with
# this checkout (default: the one that this file is in): programs and their tests, the command line,
# data directories, backups and exports. It uses the ports 25000 to 25399, so a second run on this
# machine waits for the first.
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
exec 8>&2 2>>"$work/errors"
started=
{ data/open.sh "$work/vault" && data/d2ba972.py "$work/archive"; } 9>&- &
started="$started $!"
{ data/dd68c7d.py "$work/depot" && data/6d8dae89.py "$work/harbour"; } 9>&- &
started="$started $!"
{ data/b27f2b41.py "$work/lighthouse" && data/5f5b2c66.py "$work/ferry"; } 9>&- &
started="$started $!"
data/c7bc31b7.py "$work/ringfence" 9>&- &
started="$started $!"

code=0
for pid in $started; do wait "$pid" || code=1; done
cat "$work/errors" >&8
exit "$code"
