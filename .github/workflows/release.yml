# Pushing a tag such as v0.7.0 makes a release with the packages and the container image, and publishes the site.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that Cargo.toml has the version of the tag
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml

  test:
    needs: version
    uses: ./.github/workflows/ci.yml

  build:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # The profile-guided build installs Debian's etcd as root, and the image takes its C library from here.
    container:
      image: rust:1.100-bookworm
      options: --init
    env:
      OTHER_TARGETS: aarch64-unknown-linux-gnu aarch64-apple-darwin x86_64-apple-darwin
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Install the tools
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -qq
          apt-get install -qq -y --no-install-recommends python3-venv
          python3 -m venv /opt/zigbuild
          /opt/zigbuild/bin/pip install cargo-zigbuild
          echo /opt/zigbuild/bin >>"$GITHUB_PATH"
          rustup component add llvm-tools
          xargs rustup target add wasm32-unknown-unknown <<<"$OTHER_TARGETS"
      - name: Build the packages
        run: |
          read -ra targets <<<"$OTHER_TARGETS"
          packaging/make.py --out target/packages "${targets[@]/#/--also=}"
      - name: Build the image
        run: |
          version=${GITHUB_REF_NAME#v}
          image=raftctl-$version-x86_64-image.tar.gz
          packaging/image.sh target/guided/raftctl "raftctl:$version" | gzip --no-name >"target/packages/$image"
          cd target/packages
          sha256sum "$image" >>SHA256SUMS
      - name: Pack the Helm chart
        run: |
          chart=raftctl-${GITHUB_REF_NAME#v}-chart.tgz
          tar -C packaging/helm -czf "target/packages/$chart" raftctl
          cd target/packages
          sha256sum "$chart" >>SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/packages
          if-no-files-found: error

  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - name: Check the files, and run the image
        run: |
          sha256sum --check SHA256SUMS
          docker load --input ./*-image.tar.gz
          docker run --rm "raftctl:${GITHUB_REF_NAME#v}" version
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "raftctl ${GITHUB_REF_NAME#v}" --notes "Read the [changelog]($changelog) before you upgrade."

  # The site comes after the release, so that a repository without GitHub Pages still gets its packages.
  # CONTRIBUTING.md lists the two settings that it needs.
  build-site:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v6
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: target/packages
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Install mdBook
        run: cargo install --locked "mdbook@$(sed -n 's/^MDBOOK_VERSION = "\(.*\)"$/\1/p' packaging/site.py)"
      - name: Build the manual and the laboratory with the released binary
        env:
          # Only the page for missing addresses needs it. All other links are relative.
          MDBOOK_OUTPUT__HTML__SITE_URL: ${{ steps.pages.outputs.base_path }}/
        run: |
          dpkg-deb --extract target/packages/raftctl_*_amd64.deb target/released
          packaging/site.py --raftctl target/released/usr/bin/raftctl --laboratory
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  publish-site:
    needs: build-site
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      id-token: write
      pages: write
    concurrency: site
    environment:
      name: github-pages
      url: ${{ steps.site.outputs.page_url }}
    steps:
      - id: site
        uses: actions/deploy-pages@v5
