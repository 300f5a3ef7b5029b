# LEFT-OUT PATH...: takes words as input, and prints the files that have one of them, each after two blanks.
. ./lib-archives.sh
words=$(cat)
look() { [ -L "$2" ] || grep -rIlwF -e "$words" -- "$2" | sed 's/^/  /' | in_folder_of "$1"; }
[ -z "$words" ] || look_at_each "$@"
