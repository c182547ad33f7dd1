# Upgrades Talos clusters of virtual machines and verifies the result with talosctl and kubectl: npm run accept.
name: accept

on:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * 1"

permissions:
  contents: read

jobs:
  accept:
    name: ${{ matrix.from }} to ${{ matrix.to }}, ${{ matrix.nodes }}
    # Linux runners of GitHub have /dev/kvm, 4 processors and 16 GB: with swap enough for some five machines of 2 GiB.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - { from: 1.12.0/1.34.1, to: 1.13.9/1.35.5, nodes: 3+1 }
          - { from: 1.11.0/1.33.1, to: 1.13.9/1.35.5, nodes: 3+0 }
          - from: 1.13.0/1.34.1
            to: 1.13.9/1.35.5
            nodes: 1+1
            flags: --allow control-plane-downtime
    env:
      FROM: ${{ matrix.from }}
      TO: ${{ matrix.to }}
      NODES: ${{ matrix.nodes }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26

      - name: Install QEMU
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends qemu-system-x86 qemu-utils ovmf
          sudo test -w /dev/kvm

      # Else a machine of the cluster may be killed where all are busy at once.
      - name: Add 8 GB of swap
        run: |
          sudo install --mode=600 /dev/null /more-swap
          sudo fallocate --length 8G /more-swap
          sudo mkswap /more-swap
          sudo swapon /more-swap

      - name: Create a cluster, upgrade it, take it down
        run: npm run accept -- --create "$NODES" --from "$FROM" --to "$TO" ${{ matrix.flags }}

      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: report-${{ strategy.job-index }}
          path: scratch/accept/report.txt
