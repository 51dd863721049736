# The tiers are explained in docs/internals/testing.md.
name: test

on:
  push:
  pull_request:
  schedule:
    - cron: '17 2 * * *' # test:full, every night
    - cron: '43 4 * * 6' # test:long, every Saturday
  workflow_dispatch:
    inputs:
      tier:
        description: The tier to run
        type: choice
        options: ['test:full', 'test:long']

permissions:
  contents: read

defaults:
  run:
    shell: bash

# The jobs run on Debian, where binraft downloads the newest MySQL. `--init` reaps killed servers.
jobs:
  test:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: chown -R node .
      - run: runuser -u node -- npm ci
      - run: runuser -u node -- npm test

  slow-tier:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: node:26-bookworm
      # Partitions need network namespaces, and power cuts need loop devices.
      options: --init --privileged --volume /dev:/dev --sysctl net.ipv6.conf.all.disable_ipv6=0
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    env:
      TIER: ${{ inputs.tier || (github.event.schedule == '43 4 * * 6' && 'test:long' || 'test:full') }}
      SHARD: ${{ matrix.shard }}/6
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests take earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm ci
      - run: |
          . .ci/install-tools
          options=(--shard "$SHARD")
          # These parts need cgroup v1, and GitHub's runners have only v2.
          if [ "$TIER" = test:long ]; then options+=(--without kubernetes compose systemd manual production-page audit-page encrypted-volume); fi
          # Every other night, test:full runs on MySQL 8.4.
          if [ "$TIER" = test:full ] && (($(date +%-j) % 2 == 1)); then options+=(--mysql 8.4); fi
          npm run "$TIER" -- "${options[@]}"
      - if: ${{ !cancelled() && env.TIER == 'test:full' }}
        run: npm run test:long -- seeds
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: test-results-${{ matrix.shard }}
          path: test-results
