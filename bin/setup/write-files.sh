# Takes path, mode and size of each file as arguments, and their texts as input.
. ./lib-trust.sh
while [ $# -gt 0 ]; do
  put_file "$1" "$2" "$3"
  shift 3
done
