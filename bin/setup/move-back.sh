# The undo of move-aside. `mv -T` replaces only an empty folder, and a job of root may have written into the new mount point.
. ./lib-trust.sh
ending=$1 mount=$2; shift 2
while [ $# -gt 0 ]; do
  [ "$(readlink "$1")" != "$mount/$2" ] || remove "$1"
  ! is_folder "$1$ending" || rename "$1" "$ending" ''
  shift 2
done
if is_folder "$mount$ending"; then
  [ -n "$(find "$mount" -maxdepth 0 -type d -empty 2>/dev/null)" ] || rename "$mount" '' "$ending.stray"
  rename "$mount" "$ending" ''
fi
sync
