# MOUNT: prints the links of root that lead into that folder from outside, each with a tab and its target. A host may have millions of
# files, so deep links are left to what the service says about its paths.
. ./lib-local.sh
depth=4
find_local \( -path "$1" -o -name '*.before-tandem-*' -o -regex '/(dev|run|tmp|usr/(bin|include|lib[^/]*|sbin|share|src))(/.*)?' \) -prune \
  -o -type l -user root -lname "$1/?*" -printf '%p\t%l\n' 2>/dev/null || :
