name: CI
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # The long tier runs every night, on demand, and before a release.
        tier: ${{ fromJSON((github.event_name == 'pull_request' || github.event_name == 'push' && github.ref_type == 'branch') && '[""]' || '["", "long"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The steps install Debian's packages as root, and end processes that need a parent to reap them.
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the version comes from the history
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - uses: mamba-org/setup-micromamba@v3
      - run: git config --global --add safe.directory "$PWD" && .ci/run ${{ matrix.tier }}
  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
      - run: make release
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes bin/release/*
        env:
          GH_TOKEN: ${{ github.token }}
