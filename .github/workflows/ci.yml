name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - uses: actions/cache@v5
        with:
          path: ~/.cache/hellojohn
          key: bookworm-${{ hashFiles('rust-toolchain.toml', 'Cargo.toml', 'Cargo.lock', '.ci/run', 'scripts/lib/*.sh') }}
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-report
          path: target/nextest/*/junit.xml
          if-no-files-found: ignore
          retention-days: 14
