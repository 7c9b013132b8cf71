# Runs `.ci/run` for each change and `.ci/run release` each night, with each stage in a job of its
# own. Further jobs audit the shipped packages, and run `npm test` on systems that `.ci/run` lacks.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: echo "stages=$(.ci/run --list ${RUN:+"$RUN"} | jq --raw-input --null-input --compact-output '[inputs]')" >>"$GITHUB_OUTPUT"
        env:
          RUN: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'release' || '' }}

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-latest
    # Each step of a stage has a limit of its own, and this is above their largest sum.
    timeout-minutes: 200
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    # The stages install Debian's packages as root. Network namespaces need the privilege.
    container:
      image: node:20-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          # The whole history: test/interop builds the released commits, and the budgets read the
          # commit messages.
          fetch-depth: 0
          persist-credentials: false
      # git refuses a checkout that belongs to another user.
      - run: chown -R root .
      - if: matrix.stage == 'check' || startsWith(matrix.stage, 'bench')
        uses: mamba-org/setup-micromamba@v3
      - run: .ci/run "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
          # The budgets of instructions hold for one kind of processor, and runners differ.
          LYRE_MAY_SKIP: instructions

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      # This also builds the package, which lists what it has inlined.
      - run: npm ci
      - name: Audit the packages that are installed with Lyre
        run: npm audit --omit=dev
      - name: Audit the inlined packages
        if: ${{ !cancelled() }}
        run: node tools/build/audit-inlined.mjs

  platform:
    name: npm test on ${{ matrix.runner }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-latest, windows-latest, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm ci
      - run: npm test
