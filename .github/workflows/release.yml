# Builds the files of a release and attaches them to the run. It publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/ci.yml
  full:
    uses: ./.github/workflows/nightly.yml
  build:
    needs: [gate, full]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchain
      - run: .ci/release "$TAG"
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
      - name: Build the image from that archive
        run: |
          name=$(basename target/release/*.tar.gz .tar.gz)
          install -D -t deploy/distribution/target "target/release/$name.tar.gz"
          docker build -f deploy/docker/Dockerfile -t "${name/-/:}" .
          cd target/release
          docker save -o "$name-image.tar" "${name/-/:}"
          sha256sum "$name-image.tar" >>SHA256SUMS
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: target/release
