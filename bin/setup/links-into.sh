# MOUNT: prints the links of root that lead into that folder from outside, each with a tab and its target.
. ./lib-local.sh
find_local -path "$1" -prune -o -name '*.before-tandem-*' -prune -o -type l -user root -lname "$1/?*" -printf '%p\t%l\n' 2>/dev/null || :
