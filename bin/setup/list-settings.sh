# NAME PATH...: each line has a fact, two blanks and a path: a checksum, the target of a link, a folder, or who may read a secret. Files
# with that name are left out.
. ./lib-archives.sh
look() {
  {
    find "$2" -type f -exec sha256sum {} + -o -type l -printf '%l  %p\n'
    find "$2" -mindepth 1 -type d -printf 'folder  %p\n'
    find "$2" -type f ! -perm -o=r -printf '%m %u %g  %p\n'
  } | in_folder_of "$1"
}
look_at_each "$@"
