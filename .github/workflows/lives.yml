# Tries new seeds of tests/lives/ on each test bed, and runs the soak.
name: Lives

on:
  schedule:
    - cron: "17 3 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  lives:
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: local
            arguments: search --previous target/previous --lives 100 --jobs 12 --totals target/lives/totals.json
          - name: hosts
            arguments: search --previous target/previous --bed hosts --lives 12 --events 15 --jobs 3
          - name: kubernetes
            arguments: search --previous target/previous --bed kubernetes --lives 4 --events 12 --jobs 1
          - name: soak
            arguments: soak
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
      volumes:
        # The data of nodes belongs on a real file system, and not on the container's overlay.
        - /tmp
        # These are for .github/prepare-container.
        - /lib/modules:/runner/lib/modules:ro
        - /usr/local/lib/android:/runner/unused/android
        - /usr/share/dotnet:/runner/unused/dotnet
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # Some lives begin with the previous release.
          fetch-depth: 0
      - run: .github/prepare-container
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Build both releases
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/packages
          cargo build --release --locked
          cp "$(.ci/previous-release)" target/previous
      - run: tests/lives/run.py ${{ matrix.arguments }} --raftctl target/release/raftctl "${GITHUB_RUN_NUMBER}0000"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: lives-${{ matrix.name }}
          path: |
            target/lives/totals.json
            target/lives/*/samples.csv
            target/lives/*/*.txt
            target/lives/**/*.log
