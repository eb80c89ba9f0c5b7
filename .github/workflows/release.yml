# Publishes what a tag `v<version>` names. npm trusts this workflow (trusted publishing): there is no token to keep.
# That needs a package that exists: see RELEASING.md.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
      - name: The tag is the version of the package, and the changelog has it
        run: |
          version=$(jq -r .version package.json)
          test "$GITHUB_REF_NAME" = "v$version"
          grep -q "^## \[$version\] - [0-9]" CHANGELOG.md

  ci:
    needs: version
    uses: ./.github/workflows/ci.yml
    with:
      full: true

  # It stays in this file, because npm trusts a workflow by its name.
  publish:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    permissions:
      contents: read
      # npm exchanges it for the right to publish this package once, and signs where it was built.
      id-token: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .nvmrc
      - run: npm ci --ignore-scripts
      # npm might show it in the place of README.md.
      - run: rm README.zh.md
      # Provenance is refused when the package does not say that it comes from here.
      - run: |
          npm pkg set repository.type=git \
            "repository.url=git+https://github.com/$GITHUB_REPOSITORY.git"
      - name: Publish, a pre-release under the tag next
        run: |
          case "$GITHUB_REF_NAME" in *-*) tag=next ;; *) tag=latest ;; esac
          npm publish --provenance --access public --tag "$tag"
