# Publishes the tarball and the wheel of a tag as a GitHub release.
name: release
on:
  push: { tags: ["v*"] }
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    # The binaries need a glibc as new as this image's.
    container: rust:1.100.1-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with: { persist-credentials: false }
      - name: Build
        run: |
          git config --global --add safe.directory "$PWD"
          cargo xtask dist --git "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with: { name: dist, path: target/dist, if-no-files-found: error }
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: dist, path: dist }
      - name: Check that the wheel has the tag's version, and runs
        run: |
          python3 -m venv venv
          venv/bin/pip install --no-index --find-links dist "squall==${GITHUB_REF_NAME#v}"
          venv/bin/squall examples
          venv/bin/squall run scenarios/smoke/first.yaml --seed 1
      - name: Publish
        working-directory: dist
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum squall-* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes squall-* SHA256SUMS
