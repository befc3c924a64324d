#!/bin/sh
# check.sh [CHECKOUT]   checks that everything that worked with 74cef54 and d2ba972 (0.1.0) works with
# this checkout (default: the one that this file is in): programs and their tests, the command line,
# data directories and exports. It uses the ports 25000 to 25399, so a second run on this machine
# waits for the first.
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
go test ./...
go build -ldflags=-w -o "$work/" github.com/ringfence/ringfence/cmd/ringfence ./vault ./archive
./cli.sh "$work/ringfence" 9>&-
data/open.sh "$work/vault" 9>&-
data/d2ba972.py "$work/archive" 9>&-
