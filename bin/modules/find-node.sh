# shellcheck shell=sh disable=SC2154
# For the launchers, which set $self to their own path: sets $node and $bundle, or ends with the reason.
program=${self##*/}
bundle=${self%/*/*}/dist/$program.cjs
# The usual package has its own Node.js. The PATH stays as it is, because resources inherit it.
node=${self%/*/*}/node/node
if [ ! -x "$node" ]; then
  node=node
  # npm only warns of an older one, which would fail at the syntax of the bundle.
  version=$(node --version 2>/dev/null)
  case $version in
    v2[6-9].* | v[3-9]?.* | v[1-9][0-9][0-9].*) ;;
    *)
      echo "$program: $(command -v node || echo the program node) is ${version:+Node.js }${version:-missing}; install Node.js 26 or newer, or the package tandem that includes it" >&2
      exit 1
      ;;
  esac
fi
if [ ! -f "$bundle" ]; then
  echo "$program: $bundle is missing; install the package tandem again, or in a checkout run \"npm ci && npm run build\"" >&2
  exit 1
fi
