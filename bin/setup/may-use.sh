# USER, and paths: prints those that the user may read, as `r PATH`, and the folders in which it may write, as `w PATH`.
. ./lib-trust.sh
user=$1; shift
# shellcheck disable=SC2016
with_rights_of "$user" sh -pc '
  for path; do
    if [ -d "$path" ]; then [ ! -w "$path" ] || printf "w %s\n" "$path"; elif [ -r "$path" ]; then printf "r %s\n" "$path"; fi
  done' sh "$@"
