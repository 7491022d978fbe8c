# Runs the tests. For a tag such as v0.3.0, it then publishes the packages, the chart and the image.
name: CI
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: swift:6.3-bookworm
      # Tests mount small volumes, and trace nodes.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$PWD" && scripts/test

  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
      - name: Build
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,} version=${GITHUB_REF_NAME#v}
          grep -Fx "version: $version" docker/chart/Chart.yaml
          docker run --rm --volume "$PWD:/rast" --workdir /rast swift:6.3-bookworm sh -ec "
            apt-get update && apt-get install --yes python3
            git config --global --add safe.directory /rast
            scripts/package --image $image"
          docker build --file docker/Dockerfile --build-arg "RAST_COMMIT=${GITHUB_SHA::12}" --tag "$image:$version" .
          echo "IMAGE=$image:$version" >>"$GITHUB_ENV"
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$IMAGE"
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { here = $2 == version; next } here' CHANGELOG.md |
            gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes-file -
