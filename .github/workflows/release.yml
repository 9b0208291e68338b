# A tag such as v0.6.0 makes a release with the downloads of scripts/package, and v0.6.0-rc1 a pre-release.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    # The oldest system that builds Pessoa, so that the archive runs on the most others.
    container: debian:12
    timeout-minutes: 120
    steps:
      - name: Install git
        run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Compare the tag with the version that the programs print
        run: |
          own=$(sed -n 's/^project(pessoa VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)
          case "$GITHUB_REF_NAME" in
            "v$own" | "v$own"-*) ;;
            *) echo "This tree is $own. Raise CMakeLists.txt and python/pyproject.toml, and tag again." >&2; exit 1 ;;
          esac
      - name: Make the downloads
        run: |
          git config --global --add safe.directory "$PWD"
          scripts/package --version "${GITHUB_REF_NAME#v}"
      - name: Run the demo from the archive
        run: |
          mkdir build/unpacked
          tar -xzf build/packages/pessoa-*-linux-*.tar.gz -C build/unpacked --strip-components 1
          PESSOA="$PWD/build/unpacked/bin/pessoa" scripts/demo
      - uses: actions/upload-artifact@v4
        with:
          name: downloads
          path: build/packages/
          if-no-files-found: error

  publish:
    needs: package
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: downloads
      - name: Attach them to the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          prerelease=false
          case "${GITHUB_REF_NAME%%+*}" in *[0-9.-]a* | *[0-9.-]b* | *rc* | *dev*) prerelease=true ;; esac
          gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1 \
            || gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes --prerelease="$prerelease"
          gh release upload "$GITHUB_REF_NAME" --clobber ./*
