name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly-${{ github.ref }}

jobs:
  # Without a cache, this job also checks that the scripts can still install every tool.
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: rust:1-bookworm
      # docs/develop/workflows.md gives the reason for each option.
      options: --init --privileged --volume /dev:/dev
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: scripts/test --all
        # The same settings as in .ci/run, which explains them.
        env:
          CARGO_INCREMENTAL: "0"
          CARGO_PROFILE_DEV_CODEGEN_UNITS: "16"
          AWS_LC_SYS_NO_JITTER_ENTROPY: "1"
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-report
          path: target/nextest/*/junit.xml
          if-no-files-found: ignore
          retention-days: 14

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: rust:1-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: scripts/test --advisories
