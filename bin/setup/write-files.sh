# Takes path, mode and size of each file as arguments, and their texts as input. A file appears whole, or not at all.
. ./lib-flush.sh
umask 077
while [ $# -gt 0 ]; do
  [ -d "${1%/*}" ] || (umask 022; mkdir -p "${1%/*}")
  head -c "$3" >"$1.new"
  [ "$(wc -c <"$1.new")" = "$3" ] || { rm "$1.new"; exit 1; }
  chmod "$2" "$1.new"; flush "$1.new"; mv "$1.new" "$1"; flush "${1%/*}"
  shift 3
done
