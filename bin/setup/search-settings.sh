# LEFT-OUT PATH...: takes words as input, and prints the files that have one of them, each after two blanks.
. ./lib-archives.sh
# An address that moves with a group is not this node's own.
words=$(while read -r word; do grep -qswF -- "$word" /etc/ha.d/haresources || echo "$word"; done)
look() { [ -L "$2" ] || grep -rIlwF -e "$words" -- "$2" | sed 's/^/  /' | in_folder_of "$1"; }
[ -z "$words" ] || look_at_each "$@"
