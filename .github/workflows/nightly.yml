# Runs the parts of `npm run test:nightly` in parallel. The end of each log has the command that replays each failure.
name: Nightly

on:
  schedule:
    - cron: "47 1 * * *"
  workflow_dispatch:
  workflow_call:
    inputs:
      parts: { type: string, required: true, description: A JSON array of the parts to run }

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      options: --init --privileged --shm-size 1g --volume /tmp
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(inputs.parts || '["simulation", "mutants", "mutation", "chaos", "random", "platforms", "compatibility", "release"]') }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests need the commits of the releases.
          fetch-depth: 0
      - uses: ./.github/actions/toolchains
      - run: .ci/install
      - run: npm ci
      - run: npm run test:nightly -- ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.part }}
          path: |
            /tmp/holdfast-logs
            /tmp/holdfast-chaos-*
