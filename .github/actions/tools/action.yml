name: Tools
description: Installs Go and micromamba, and restores what earlier runs have compiled.
inputs:
  cache:
    description: The name of the cache. Each part compiles other code, and so has its own.
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      id: go
      with:
        go-version-file: go.mod
        cache: false # all jobs would share the cache of the one that ends first
    - uses: actions/cache@v4
      with:
        path: ~/go/pkg/mod
        key: modules-${{ hashFiles('**/go.sum') }}
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/ringfence-ci/built
        key: built-${{ inputs.cache }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum', '.ci/steps.sh', '.ci/times.txt') }}
    - uses: mamba-org/setup-micromamba@v2 # steps install Node.js, servers and linters with it
