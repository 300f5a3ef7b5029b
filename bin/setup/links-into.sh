# MOUNT: prints the links that only root can change, and that lead into that folder from outside, each with a tab and its target. A host may have millions of
# files, so deep links are left to what the service says about its paths.
. ./lib-trust.sh
. ./lib-local.sh
depth=4
find_local \( -path "$1" -o -name '*[[:cntrl:]]*' -o -name '*.before-tandem-*' -o -regex '/(dev|run|tmp|usr/(bin|include|lib[^/]*|sbin|share|src))(/.*)?' \) -prune \
  -o -type l -lname "$1/?*" ! -lname '*[[:cntrl:]]*' -print 2>/dev/null |
  while IFS= read -r link; do ! is_roots_link "$link" || printf '%s\t%s\n' "$link" "$(readlink "$link")"; done
