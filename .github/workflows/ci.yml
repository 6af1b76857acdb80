name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '0 2 * * 0'
  workflow_dispatch:
permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        # Each change gets .ci/run. The weekly run, and one that is started by hand, gets the checks of ./dev release.
        stage: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '["ci"]' ||
          '["tests upgrade seeds lifecycle crash chaos", "tsan", "fuzz", "asan", "install", "containers", "redis-clients",
          "upgrades", "namespace", "limits", "sources", "soak", "mutants", "port-debian14", "port-newest",
          "port-libcxx", "port-musl", "port-aarch64"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:forky # it has GCC 16
      # Tests mount file systems, make network namespaces, and keep their files in memory.
      options: --privileged --init --shm-size 6g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git zstd
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # For Helm and some ports.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linters and the upgrade need the commits of the releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/flotilla/lint
          key: ${{ matrix.stage }}-${{ github.sha }}
          restore-keys: ${{ matrix.stage }}-
      - if: matrix.stage == 'ci'
        run: .ci/run
      - if: matrix.stage != 'ci'
        run: ./dev release ${{ matrix.stage }}
