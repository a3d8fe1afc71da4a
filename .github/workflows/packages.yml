name: Packages

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: packages-${{ github.ref }}

jobs:
  # This job uses no cache, so that no file from another run gets into a package.
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The archive and the Debian package run on this release of Debian and on newer ones.
    container: rust:1-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
        with:
          test-tools: "false"
      - run: scripts/package
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/package/
          if-no-files-found: error
