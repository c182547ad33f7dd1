# Comments the plan on pull requests, and runs `pulumi up` for every stack after a merge and every hour.
# See node_modules/pulumi-talos-upgrade/docs/ci.md.
name: clusters

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 * * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
  PULUMI_DEFAULT_ORGANIZATION: ${{ vars.PULUMI_DEFAULT_ORGANIZATION }}

jobs:
  stacks:
    # Pull requests from forks get no secrets, and must not run next to the clusters.
    if: github.event_name != 'pull_request' || github.event.pull_request.head.repo.full_name == github.repository
    runs-on: self-hosted
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 2
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - id: list
        env:
          # A pull request is checked out as a merge commit, whose first parent is the target branch.
          BASE: ${{ github.event_name == 'pull_request' && 'HEAD^1' || '' }}
        run: |
          names=$(node ci/stacks.mjs)
          echo "names=$names" >> "$GITHUB_OUTPUT"

  plan:
    needs: stacks
    if: github.event_name == 'pull_request' && needs.stacks.outputs.names != '[]'
    # The runner must reach the clusters, and must not run in one of them.
    runs-on: self-hosted
    timeout-minutes: 20
    permissions:
      contents: read
      pull-requests: write
    strategy:
      fail-fast: false
      matrix:
        stack: ${{ fromJSON(needs.stacks.outputs.names) }}
    concurrency:
      group: plan-${{ github.event.number }}-${{ matrix.stack }}
      cancel-in-progress: true
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: pulumi/actions@v7
        with:
          pulumi-version: 3.280.0
        env:
          # The action replaces ~/.pulumi/bin without a lock, and runners on one machine may share their home.
          HOME: ${{ runner.temp }}
      - run: npm ci --ignore-scripts
      - run: node ci/plan.mjs
        env:
          STACK: ${{ matrix.stack }}
          PULL_REQUEST: ${{ github.event.number }}
          GITHUB_TOKEN: ${{ github.token }}
          PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          VAULT_SERVER_URL: ${{ vars.VAULT_SERVER_URL }}
          VAULT_SERVER_TOKEN: ${{ secrets.VAULT_SERVER_TOKEN }}
          GOOGLE_CREDENTIALS: ${{ secrets.GOOGLE_CREDENTIALS }}
          AZURE_TENANT_ID: ${{ secrets.AZURE_TENANT_ID }}
          AZURE_CLIENT_ID: ${{ secrets.AZURE_CLIENT_ID }}
          AZURE_CLIENT_SECRET: ${{ secrets.AZURE_CLIENT_SECRET }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}

  up:
    needs: stacks
    if: github.event_name != 'pull_request' && needs.stacks.outputs.names != '[]'
    runs-on: self-hosted
    # Two hours more than timeouts.runSeconds in Pulumi.yaml.
    timeout-minutes: 360
    strategy:
      # One cluster's failure must not interrupt the others. The setting `after` orders the rings.
      fail-fast: false
      max-parallel: 10
      matrix:
        stack: ${{ fromJSON(needs.stacks.outputs.names) }}
    concurrency:
      group: up-${{ matrix.stack }}
      cancel-in-progress: false
    env:
      STACK: ${{ matrix.stack }}
    steps:
      - uses: actions/checkout@v6
        with:
          # The newest commit: a job that was queued or is re-run must not apply versions that were reverted since.
          ref: main
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: pulumi/actions@v7
        with:
          pulumi-version: 3.280.0
        env:
          # The action replaces ~/.pulumi/bin without a lock, and runners on one machine may share their home.
          HOME: ${{ runner.temp }}
      - run: npm ci --ignore-scripts
      # With exec, the script receives the signal when the job is cancelled.
      - run: exec node ci/up.mjs
        env:
          PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          VAULT_SERVER_URL: ${{ vars.VAULT_SERVER_URL }}
          VAULT_SERVER_TOKEN: ${{ secrets.VAULT_SERVER_TOKEN }}
          GOOGLE_CREDENTIALS: ${{ secrets.GOOGLE_CREDENTIALS }}
          AZURE_TENANT_ID: ${{ secrets.AZURE_TENANT_ID }}
          AZURE_CLIENT_ID: ${{ secrets.AZURE_CLIENT_ID }}
          AZURE_CLIENT_SECRET: ${{ secrets.AZURE_CLIENT_SECRET }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
      - name: Let the current node finish
        if: cancelled()
        run: node ci/up.mjs --wait
        env:
          PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          VAULT_SERVER_URL: ${{ vars.VAULT_SERVER_URL }}
          VAULT_SERVER_TOKEN: ${{ secrets.VAULT_SERVER_TOKEN }}
          GOOGLE_CREDENTIALS: ${{ secrets.GOOGLE_CREDENTIALS }}
          AZURE_TENANT_ID: ${{ secrets.AZURE_TENANT_ID }}
          AZURE_CLIENT_ID: ${{ secrets.AZURE_CLIENT_ID }}
          AZURE_CLIENT_SECRET: ${{ secrets.AZURE_CLIENT_SECRET }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
