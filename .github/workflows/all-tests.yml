# The slow specs too, such as those for leaked secrets, the installed package and updates from earlier releases.
name: all tests

on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # Earlier releases are built from the history. Without it, their tests are skipped.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # For the binaries that have no release to download.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: npm run test:all
