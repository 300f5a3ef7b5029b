# LEFT-OUT PATH...: each line has a fact, two blanks and a path: a checksum, the target of a link, a folder, a program, who may read a
# secret, or a checksum of the settings in which two database servers must differ.
. ./lib-archives.sh
look() {
  {
    find "$2" -type f -exec sha256sum {} + -o -type l -printf '%l  %p\n'
    find "$2" -mindepth 1 -type d -printf 'folder  %p\n'
    find "$2" -type f ! -perm -o=r -printf '%m %u %g  %p\n' -o -type f -perm -o=x -printf 'program  %p\n'
    find "$2" -type f -name '*.cnf' -exec sh -c 'for file; do
      ! lines=$(grep -E "^[[:space:]]*(server.id|report.host|auto.increment.offset|bind.address)[[:space:]]*=" "$file") ||
        printf "own %s  %s\n" "$(echo "$lines" | cksum)" "$file"; done' sh {} +
  } | in_folder_of "$1"
}
look_at_each "$@"
