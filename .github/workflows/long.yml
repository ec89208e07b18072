name: Long checks

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        # The part `slow` has its own nightly workflow.
        part: [tests, build, package, deny, advisories, openapi, simulations, bugs, chaos, trials]
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      # The full-disk tests need root to mount a tmpfs.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/long ${{ matrix.part }}
      - if: always() && matrix.part == 'chaos'
        uses: actions/upload-artifact@v4
        with:
          name: chaos-report
          path: target/chaos.md
