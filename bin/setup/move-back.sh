# The undo of move-aside. `mv -T` replaces only an empty folder, and a job of root may have written into the new mount point.
ending=$1 mount=$2; shift 2
while [ $# -gt 0 ]; do
  [ "$(readlink "$1")" != "$mount/$2" ] || rm "$1"
  [ ! -e "$1$ending" ] || mv -T "$1$ending" "$1"
  shift 2
done
if [ -e "$mount$ending" ]; then
  [ -z "$(ls -A "$mount" 2>/dev/null)" ] || mv -T "$mount" "$mount$ending.stray"
  mv -T "$mount$ending" "$mount"
fi
sync
