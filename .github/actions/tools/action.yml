name: Tools
description: Prepares a hosted Ubuntu runner for .ci/run, and restores what earlier runs compiled.
inputs:
  cache:
    description: The name of the cache. Each part compiles other code, and so has its own.
    required: true
runs:
  using: composite
  steps:
    # Only 14 GB are promised, and nodes warn of a disk that is nearly full.
    - name: Free disk space
      shell: bash
      run: |
        sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/{dotnet,swift} \
          /opt/hostedtoolcache/CodeQL
        df -h .
    # .ci/offline makes a user namespace, in which root has no rights over the runner's files.
    # PostgreSQL gets a second one within it, which AppArmor would restrict.
    - name: Allow user namespaces
      shell: bash
      run: |
        chmod o+rx ~
        sudo sysctl --ignore -w kernel.apparmor_restrict_unprivileged_userns=0
    # Ubuntu's Chromium is a snap, which has a private /tmp and fails in a user namespace.
    - name: Use Chrome as Chromium
      shell: bash
      run: sudo ln -sf "$(command -v google-chrome)" /usr/local/bin/chromium
    - uses: actions/setup-go@v6
      id: go
      with:
        go-version: "1.26" # go.mod would select 1.26.0, without its fixes
        check-latest: true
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
        key: built-${{ inputs.cache }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum', '.ci/build.sh', '.ci/steps.sh', '.ci/times.txt') }}
    - uses: mamba-org/setup-micromamba@v2 # steps install Node.js, servers and linters with it
