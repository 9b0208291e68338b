# A tag such as v0.7.0 makes a release with the downloads of scripts/package, the image and the Helm chart, and v0.7.0-rc1 a pre-release.
# The image is attached as a file for `docker load`. To push it too, set the repository's variable IMAGE_REPOSITORY to a full name without
# a tag, such as REGISTRY/OWNER/pessoa, and the secrets REGISTRY_USER and REGISTRY_PASSWORD. The chart names that image by default.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

env:
  IMAGE_REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}

defaults:
  run:
    shell: bash # with pipefail

jobs:
  package:
    runs-on: ubuntu-24.04
    # The oldest system that builds Pessoa, so that the archive runs on the most others.
    container: debian:12
    timeout-minutes: 120
    steps:
      - name: Install git and the C library's headers
        run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates libc6-dev
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Compare the tag with the version that the programs print
        run: |
          own=$(sed -n 's/^project(pessoa VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)
          case "$GITHUB_REF_NAME" in
            "v$own" | "v$own"-*) ;;
            *) echo "This tree is $own. Raise CMakeLists.txt and python/pyproject.toml, and tag again." >&2; exit 1 ;;
          esac
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Install GCC, CMake and Python
        run: |
          packaging/toolchain.sh /usr/local/toolchain
          echo /usr/local/toolchain/bin >>"$GITHUB_PATH"
      - name: Make the downloads
        run: |
          git config --global --add safe.directory "$PWD"
          scripts/package --version "${GITHUB_REF_NAME#v}"
      - name: Run the demo from the archive
        run: |
          mkdir build/unpacked
          tar -xzf build/packages/pessoa-*-linux-*.tar.gz -C build/unpacked --strip-components 1
          PESSOA="$PWD/build/unpacked/bin/pessoa" scripts/demo
      - uses: actions/upload-artifact@v7
        with:
          name: downloads
          path: build/packages/
          if-no-files-found: error

  image-and-chart:
    needs: package
    runs-on: ubuntu-24.04 # it has docker and helm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: downloads
          path: build/packages
      - name: Build the image
        id: image
        run: |
          version=${GITHUB_REF_NAME#v}
          image=${IMAGE_REPOSITORY:-pessoa}:${version//+/_}
          docker build --file Containerfile --tag "$image" .
          docker run --rm "$image" --version
          docker save "$image" | gzip -n >"build/packages/pessoa-$version-image-$(uname -m).tar.gz"
          echo "name=$image" >>"$GITHUB_OUTPUT"
      - name: Pack the chart
        env:
          IMAGE: ${{ steps.image.outputs.name }}
        run: |
          packaging/chart.sh "${GITHUB_REF_NAME#v}" "$IMAGE" build/packages
          cd build/packages
          sha256sum -- pessoa-*-image-*.tar.gz pessoa-*.tgz >>SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: build/packages/
          if-no-files-found: error

  publish:
    needs: image-and-chart
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: Check the files
        run: sha256sum --check SHA256SUMS
      - name: Push the image
        if: vars.IMAGE_REPOSITORY != ''
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          image=$(docker load --input pessoa-*-image-*.tar.gz | sed -n 's/^Loaded image: //p')
          docker login --username "$REGISTRY_USER" --password-stdin "${IMAGE_REPOSITORY%%/*}" <<<"$REGISTRY_PASSWORD"
          docker push "$image"
      - name: Attach the files to the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          prerelease=false
          case "${GITHUB_REF_NAME%%+*}" in *[0-9.-]a* | *[0-9.-]b* | *rc* | *dev*) prerelease=true ;; esac
          gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1 \
            || gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes --prerelease="$prerelease"
          gh release upload "$GITHUB_REF_NAME" --clobber ./*
