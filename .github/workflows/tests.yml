# .ci/run for each change, and every suite at night. The tests need Debian, root and namespaces, so they run in a privileged container.
name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  change:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: node:26-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=6g
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the latest release is built from the history
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run

  # Fails for an advisory about a library that is bundled into the programs. The tools of the build are only listed.
  audit:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: npm audit --package-lock-only --audit-level=none
      - run: npm audit --package-lock-only --omit=dev

  suites:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(node scripts/suite.mjs all --list)" >>"$GITHUB_OUTPUT"

  # A machine for each suite, because together they need longer than a job may run.
  night:
    needs: suites
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.suites.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    container:
      image: node:26-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=6g
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3 # for MySQL and actionlint
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: npm ci
      - run: npm run suite -- all "$SUITE"
        env:
          SUITE: ${{ matrix.suite }}
