# The full run, with a new seed every night. To repeat a failure, set the PROPERTY_SEED that the log shows.
name: random-seeds

on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 160
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the last release is built from its commit
      - uses: actions/setup-node@v7
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: ./.github/actions/long-suite
      - run: echo "PROPERTY_SEED=$SRANDOM" | tee -a "$GITHUB_ENV"
      - run: sudo --preserve-env=CI,PROPERTY_SEED env "PATH=$PATH" .ci/run --full --no-skips
