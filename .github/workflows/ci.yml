name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The tests need Debian's packages, and root for mounts and network namespaces. `--init` reaps killed nodes.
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
          # The gate builds the previous release.
          fetch-depth: 0
      - run: .github/prepare-container
      - name: Install the tools
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
          cargo install --locked cargo-deny@0.19.0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # It brings nextest, Kubernetes, Compose, mdBook and actionlint from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # GitHub sets CI=true, so the script installs the system packages.
      - run: .ci/packages
      # The gate stops after 88 minutes. On two cores, that leaves too little time for the first build.
      - run: cargo test --locked --workspace --no-run
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: gate-logs
          path: |
            target/gate/*.log
            target/nextest/*/junit.xml
      - run: cargo deny --locked check advisories

  macos:
    runs-on: macos-15
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: cargo install --locked --path .
      - run: cargo test --locked --no-fail-fast
      - name: Try the installed binary
        if: ${{ !cancelled() }}
        run: |
          packaging/try-out.sh --no-sleep
          cat raftctl-report.txt
          if grep '^failed' raftctl-report.txt; then exit 1; fi
