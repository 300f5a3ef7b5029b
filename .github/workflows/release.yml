# For a tag, builds the release and attaches its files to a release on GitHub. The secret RELEASE_KEY is a secret key of GnuPG without a
# passphrase, as `gpg --armor --export-secret-keys` prints it.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  pin:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      version: ${{ steps.read.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: read
        run: echo "version=$(cat .node-version)" >>"$GITHUB_OUTPUT"

  # That image has the archive of nodejs.org, checked against its signed checksums.
  arm64:
    needs: pin
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 5
    container: node:${{ needs.pin.outputs.version }}-bookworm
    steps:
      - uses: actions/upload-artifact@v7
        with:
          name: node-arm64
          path: |
            /usr/local/bin/node
            /usr/local/LICENSE
          if-no-files-found: error

  build:
    needs: [pin, arm64]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: node:${{ needs.pin.outputs.version }}-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v8
        with:
          name: node-arm64
          path: node-arm64
      - name: npm run release
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          [ -n "$RELEASE_KEY" ] || { echo 'The secret RELEASE_KEY is missing; see CONTRIBUTING.md' >&2; exit 1; }
          GNUPGHOME=$(mktemp -d)
          export GNUPGHOME
          printf '%s\n' "$RELEASE_KEY" | gpg --batch --import
          unset RELEASE_KEY
          key=$(gpg --with-colons --list-secret-keys | awk -F: '$1 == "fpr" { print $10; exit }')
          npm run release -- "$GITHUB_REF_NAME" --key "$key" --node /usr/local/bin/node --node node-arm64/bin/node
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release
          if-no-files-found: error

  # Apart, so that the build has no right to write, and this job has no key.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - run: gh release create "$GITHUB_REF_NAME" release/* --verify-tag --notes 'CHANGELOG.md says what to do at an upgrade.'
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
