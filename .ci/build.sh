# shellcheck shell=bash
# How the steps compile. Go's cache keeps a package once for each set of flags, so all steps use the
# same set, and programs that tests build inherit it:
#
#   CGO_ENABLED=0   matches a release, and compiles no C
#   -trimpath       lets clones and old releases share the packages that they have in common
#   -dwarf=false    omits what only debuggers need, a sixth of the compiler's time

own_cgo=$(go env CGO_ENABLED)
own_flags=$(go env GOFLAGS)
export CGO_ENABLED=0 GOFLAGS="${own_flags:+$own_flags }-trimpath -gcflags=all=-dwarf=false"

# with_cgo COMMAND… compiles as a plain `go build` does: with cgo, and with the paths of the source
# files. Nearly all packages are then compiled a second time.
with_cgo() { CGO_ENABLED=1 GOFLAGS="$GOFLAGS -trimpath=false" "$@"; }

# with_own_flags COMMAND… compiles with the caller's settings alone.
with_own_flags() { CGO_ENABLED=$own_cgo GOFLAGS=$own_flags "$@"; }
