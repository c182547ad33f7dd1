# Publishes the package when a tag such as v0.3.0 is pushed. It needs no token: on npm, the package must name this
# workflow as its trusted publisher. That takes one manual publication first: see "Releases" in CONTRIBUTING.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    uses: ./.github/workflows/ci.yml

  all-tests:
    uses: ./.github/workflows/all-tests.yml

  publish:
    needs: [check, all-tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false

      - name: Check that the tag is the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"

      - name: Check that the package exists on npm
        run: |
          npm view pulumi-talos-upgrade name || {
            echo "::error::A trusted publisher cannot create a package. Publish the first release as CONTRIBUTING.md describes."
            exit 1
          }

      # Provenance is accepted only if the package names the repository that built it.
      - name: Publish with provenance
        run: |
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm publish --provenance --access public
