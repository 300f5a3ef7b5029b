# USER, and paths: prints those that the user may read, as `r PATH`, and the folders in which it may write, as `w PATH`.
user=$1; shift
cd /
# shellcheck disable=SC2016
setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups sh -c '
  for path; do
    if [ -d "$path" ]; then [ ! -w "$path" ] || echo "w $path"; elif [ -r "$path" ]; then echo "r $path"; fi
  done' sh "$@"
