name: CI
on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      list:
        description: The list of steps. Here long leaves out kubernetes
        type: choice
        options: [all, long]

permissions:
  contents: read

env:
  LIST: ${{ inputs.list || 'all' }}
  CI_WITHOUT: kubernetes # it needs cgroups v1, which hosted runners lack

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  run:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # steps such as costs and upgrade compare with earlier commits
      - uses: ./.github/actions/tools
        with:
          cache: plain
      # The commit before a push is unknown for a new branch, and gone after a forced push.
      - run: |
          git cat-file -e "$CI_BASE^{commit}" || CI_BASE=$(git merge-base HEAD "origin/$MAIN")
          .github/as-root env "CI_BASE=$CI_BASE" .ci/run
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
          MAIN: ${{ github.event.repository.default_branch }}

  part:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(inputs.list == 'long' && '[1,2,3,4,5,6,7,8]' || '[1,2,3]') }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/tools
        with:
          cache: ${{ env.LIST }}-${{ matrix.part }}
      - run: .github/as-root .ci/run "$LIST" "$PART"
        env:
          PART: ${{ matrix.part }}/${{ strategy.job-total }}
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ matrix.part }}
          path: .cache/ci
          include-hidden-files: true
          overwrite: true

  sum:
    needs: part
    if: ${{ !cancelled() && needs.part.result != 'skipped' }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # go.mod would select 1.26.0, whose known flaws fail govulncheck
          check-latest: true
      - uses: actions/download-artifact@v4
        with:
          pattern: results-*
          merge-multiple: true
          path: .cache/ci
      - run: .ci/run sum "$LIST"
      - if: ${{ !cancelled() }}
        run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...

  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go vet -tags slow ./...
      - run: go test ./...
      - run: go test -tags slow ./cmd/internal/e2e/clustertest ./cmd/ringfence -run '^Test(FirstCommands|Kill|UpKeepsData|Dev)$'
