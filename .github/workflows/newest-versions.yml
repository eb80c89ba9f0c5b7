# Finds out every day whether a new version of another package has changed a member that the library uses.
name: newest-versions

on:
  schedule:
    - cron: '43 4 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: latest
      - uses: ./.github/actions/long-suite
      - run: sudo --preserve-env=CI env "PATH=$PATH" npm run test:newest
