# Runs the quick checks for a pull request, and everything for main and, called by release.yml, for a tag.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Uses the image's MySQL, so that the quick suite keeps passing on it.
  pull-request:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        node: [20, 26]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the last release is built from its commit
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: sudo --preserve-env=CI env "PATH=$PATH" .ci/run --pull-request

  all:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 160
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the long suite builds the released commits
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - uses: ./.github/actions/long-suite
      # As root, it installs Redis, and the programs that only tests need.
      # The set-up goes on without a program that it can't get, so --no-skips fails the tests that need it.
      - run: sudo --preserve-env=CI env "PATH=$PATH" .ci/run --no-skips

  matrix:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26 # on an older one, a row with `testNeedsNode` skips its test
          cache: npm
      - run: sudo env "PATH=$PATH" npm run matrix

  # The image of the example app, and the servers and nodes of the compose file.
  compose:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - run: docker compose --profile nodes up -d --build --wait
      - run: curl --fail http://localhost:3001/catalogue http://localhost:3002/catalogue http://localhost:3003/catalogue
      - if: failure()
        run: docker compose --profile nodes logs
