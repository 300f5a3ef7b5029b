# For a tag, builds the release and attaches its files to a release on GitHub. The secret RELEASE_KEY is a secret key of GnuPG without a
# passphrase, as `gpg --armor --export-secret-keys` prints it.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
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
          npm run release -- "$GITHUB_REF_NAME" --key "$key"
      - uses: actions/upload-artifact@v4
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
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: release
      - run: gh release create "$GITHUB_REF_NAME" release/* --verify-tag --notes 'CHANGELOG.md says what to do at an upgrade.'
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
