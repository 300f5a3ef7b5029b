# Takes path, mode, size and owner of each file as arguments, and their texts as input. Without an owner, the file is root's.
. ./lib-trust.sh
while [ $# -gt 0 ]; do
  put_file "$1" "$2" "$3" "$4"
  shift 4
done
