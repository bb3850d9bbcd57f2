# Runs the parts of .ci/run in parallel, and `npm test` on macOS. It also runs every night, because the packages
# that the tests install change without a commit.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      # .ci/steps.sh needs the GNU versions of these two programs.
      - run: |
          brew install coreutils
          mkdir "$RUNNER_TEMP/bin"
          ln -s "$(brew --prefix coreutils)"/libexec/gnubin/{tail,timeout} "$RUNNER_TEMP/bin"
          echo "$RUNNER_TEMP/bin" >>"$GITHUB_PATH"
      - run: npm ci
      - run: . .ci/steps.sh; step 25 npm test; summary

  parts:
    runs-on: ubuntu-latest
    # The tests create namespaces, mounts and containers. Podman's storage in /tmp cannot be on an overlay file system.
    container:
      image: node:26-bookworm
      options: --init --privileged --shm-size 1g --volume /tmp
    timeout-minutes: 135
    strategy:
      fail-fast: false
      matrix:
        part: [tests, clients, deployment, faults, analysis, scenarios, ports]
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests need the commits of the releases.
          fetch-depth: 0
      - uses: ./.github/actions/toolchains
      - run: .ci/run ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.part }}
          path: |
            /tmp/holdfast-logs
            /tmp/holdfast-chaos-*
