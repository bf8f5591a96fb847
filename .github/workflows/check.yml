name: check

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
    - cron: "47 3 1 * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newcomer:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
        user: [root, newcomer]
    container:
      image: debian:${{ matrix.debian }}
      options: --privileged --init --shm-size=8g --volume /tmp
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git sudo
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/checkout@v4
        with:
          path: stepdown
          persist-credentials: false
      - run: |
          useradd --create-home newcomer
          echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
          cp -r stepdown /srv
          chown -R ${{ matrix.user }} /srv/stepdown
      - run: su --login ${{ matrix.user }} --command 'cd /srv/stepdown && ./demo && ./check'

  check:
    name: ${{ matrix.shard && format('shard {0}', matrix.shard) || 'ci' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # A change runs .ci/run, which is 0 here. Other runs have shards: of ./check --release every night, and of
        # ./check --all every month or on request.
        shard: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '[0]' || github.event.schedule == '17 2 * * *' && '[1,2,3,4,5,6]'
          || '[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24]') }}
    container:
      image: debian:12
      # The tests boot systemd and kubelets, and keep their clusters' files in memory.
      options: --privileged --init --shm-size=8g --volume /tmp
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build the last release
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Compiled objects, downloads and reusable results. Each entry has its own key, so any earlier cache will do.
      - if: matrix.shard == 0
        uses: actions/cache@v4
        with:
          path: ~/.cache/stepdown
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - if: matrix.shard == 0
        run: .ci/run
      # Some of the Kafka clients under test need Go or Node.js.
      - if: matrix.shard != 0
        uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - if: matrix.shard != 0
        uses: actions/setup-node@v4
        with:
          node-version: 26
      - if: matrix.shard != 0
        run: ./check ${{ github.event.schedule == '17 2 * * *' && '--release' || '--all' }} --shard ${{ matrix.shard }}/${{ strategy.job-total }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.shard }}
          path: build/check
