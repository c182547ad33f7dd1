# Keeps provider/releases/releases.json current: see contributing/release-data.md.
# The repository must allow GitHub Actions to create pull requests (Settings, Actions, General).
name: refresh-releases

on:
  workflow_dispatch:
  schedule:
    - cron: "43 5 * * 1,4"

permissions:
  contents: read

concurrency: refresh-releases

jobs:
  refresh:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      issues: write
      pull-requests: write
    env:
      BRANCH: refresh-releases
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26

      - name: Refresh the release data
        id: refresh
        run: |
          npm run --silent refresh-releases > "$RUNNER_TEMP/summary.md"
          cat "$RUNNER_TEMP/summary.md" >> "$GITHUB_STEP_SUMMARY"
          if ! git diff --quiet; then
            # The Renovate preset is generated from the release data.
            npm run --silent docs
            echo "result=changed" >> "$GITHUB_OUTPUT"
          elif [ -s "$RUNNER_TEMP/summary.md" ]; then
            echo "result=tasks" >> "$GITHUB_OUTPUT"
          fi

      # A pull request that is opened with the workflow's token starts no other workflow.
      - name: Test
        if: steps.refresh.outputs.result == 'changed'
        run: npm test && npm test -- test/simulation/hazards.test.ts test/simulation/seeds.test.ts

      - name: Open or update the pull request
        if: steps.refresh.outputs.result == 'changed'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh auth setup-git
          # A branch on which a maintainer has worked is not overwritten.
          if git fetch --depth=1 origin "$BRANCH" &&
            [ "$(git log -1 --format=%an FETCH_HEAD)" != "github-actions[bot]" ]; then
            echo "::notice::$BRANCH has commits by a maintainer. Merge or delete it."
            exit 0
          fi
          git -c user.name="github-actions[bot]" \
            -c user.email="41898282+github-actions[bot]@users.noreply.github.com" \
            commit --all --message "Refresh the release data"
          git push --force origin "HEAD:refs/heads/$BRANCH"
          number=$(gh pr list --head "$BRANCH" --json number --jq '.[].number')
          if [ -n "$number" ]; then
            gh pr edit "$number" --body-file "$RUNNER_TEMP/summary.md"
          else
            gh pr create --head "$BRANCH" --title "Refresh the release data" --body-file "$RUNNER_TEMP/summary.md"
          fi

      # A new minor changes nothing in the file until a maintainer adds it.
      - name: Open an issue
        if: steps.refresh.outputs.result == 'tasks'
        env:
          GH_TOKEN: ${{ github.token }}
          TITLE: The release data needs a maintainer
        run: |
          if [ -z "$(gh issue list --search "\"$TITLE\" in:title" --json number --jq '.[].number')" ]; then
            gh issue create --title "$TITLE" --body-file "$RUNNER_TEMP/summary.md"
          fi
