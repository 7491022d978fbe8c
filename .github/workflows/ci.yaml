# Runs the tests, and builds the packages and the image, for x86-64 and arm64. Builds the portable
# libraries on macOS.
# For a tag such as v0.3.0, it then publishes the packages, the chart and the image.
# Each night, it runs the long checks instead, with new seeds.
name: CI
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  test:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container:
      # A fixed patch version, because a new warning of the compiler fails the tests.
      image: swift:6.3.1-bookworm
      # Tests mount small volumes, and trace nodes.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - run: .github/delegate-cgroups
      - run: git config --global --add safe.directory "$PWD" && scripts/test

  # A job is red unless all its parts have passed, so also if one was skipped.
  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        # The groups of `scripts/test --long --list`.
        group: [operations, limits, memory, apply, clients, etcd, kubernetes, nemesis, seeds, mutants, fuzz, packaging,
          swift, sanitize-nodes, sanitize-address, sanitize-thread, swift-test]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3.1-bookworm
      # podman cannot keep its layers on the container's own file system. Some tests listen on ::1.
      options: --privileged --init --volume /tmp --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v5
        with:
          # The previous release is built from its commit.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .github/delegate-cgroups
      - run: git config --global --add safe.directory "$PWD" && scripts/test --long ${{ matrix.group }}
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: long-${{ matrix.group }}
          # The fuzzers add a failing input to their corpus.
          path: |
            .build-long
            ${{ matrix.group == 'fuzz' && 'Fuzz/Corpus' || '' }}
          include-hidden-files: true
          retention-days: 30

  # These products need no Linux. The release does not wait for this job, whose Xcode changes.
  macos:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: macos-26
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - name: Build for macOS 15 with the newest Xcode
        run: |
          DEVELOPER_DIR=$(printf '%s\n' /Applications/Xcode_*.app | grep -vi beta | sort -V | tail -1)
          export DEVELOPER_DIR
          for target in RaftCore RastClient RastConfiguration; do swift build --target "$target"; done

  package:
    if: github.event_name == 'push'
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v5
      # The image is not rebuilt, and the static binary contains its glibc. Installing libc6-dev updates that.
      - name: Build
        run: |
          docker run --rm --volume "$PWD:/rast" --workdir /rast swift:6.3.1-bookworm sh -ec "
            apt-get update && apt-get install --yes libc6-dev python3
            git config --global --add safe.directory /rast
            scripts/package --image ghcr.io/${GITHUB_REPOSITORY,,}"
          docker build --file docker/Dockerfile --build-arg "RAST_COMMIT=${GITHUB_SHA::12}" --tag "rast:$ARCH" .
          mkdir -p out/dist
          cp dist/rast* out/dist
          # The chart and the client packages are the same for both architectures.
          [ "$ARCH" = amd64 ] || rm out/dist/*.{tgz,whl}
          docker save --output "out/image-$ARCH.tar" "rast:$ARCH"
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.arch }}
          path: out
          retention-days: 7

  release:
    if: github.ref_type == 'tag'
    needs: [test, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          merge-multiple: true
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          grep -Fx "version: $version" docker/chart/Chart.yaml
          (cd dist && sha256sum rast* >SHA256SUMS)
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for arch in amd64 arm64; do
            docker load --input "image-$arch.tar"
            docker tag "rast:$arch" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          awk -v version="$version" '/^## / { here = $2 == version; next } here' CHANGELOG.md |
            gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes-file -
