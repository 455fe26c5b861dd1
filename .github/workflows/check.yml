# Runs the gate for each push and pull request. Every night, one job runs the release check, and another one the long
# tests with the race detector. It uses no secret.
name: check

on:
  push:
    branches: ["**"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch: # the release check

permissions:
  contents: read

concurrency:
  group: check-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '["gate"]' || '["release", "race"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.job == 'gate' && 60 || 360 }}
    # The stages need Debian 12 and root, and make namespaces and loop devices. Some need a process 1 that reaps orphans.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 2g --volume /dev:/dev
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/local/.ghcup:/unused/haskell
        - /usr/share/dotnet:/unused/dotnet
        - /usr/share/swift:/unused/swift
    steps:
      # Some runners have only 13 GB free, which the caches exceed.
      - name: Delete tools of the runner that no stage uses
        run: find /unused -mindepth 2 -delete && df -h .
      # Ubuntu 24.04 refuses them to an ordinary user, also in a privileged container.
      - name: Allow user namespaces
        run: |
          setting=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          [ ! -e $setting ] || echo 0 >$setting
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3
        with:
          init-shell: none
          post-cleanup: none
      - name: The gate
        if: matrix.job == 'gate'
        run: make ci
      - name: The release check
        if: matrix.job == 'release'
        run: make ci STAGES=all
      - name: The race detector
        if: matrix.job == 'race'
        run: make ci STAGES='race-long race-all'
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ matrix.job }}
          path: bin/ci/*.log
          overwrite: true
