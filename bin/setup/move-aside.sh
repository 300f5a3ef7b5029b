# ENDING MOUNT, and FOLDER NAME of each linked folder.
# The new mount point belongs to root, so a service that is started by mistake cannot make new data in it.
. ./lib-volumes.sh
ending=$1 mount=$2; shift 2

# A disk may have hidden older files.
aside() {
  if ! is_volume "$1"; then rename "$1" '' "$ending"; return; fi
  move_volume "$1" "$1$ending"
  if is_empty "$1"; then remove "$1"; else rename "$1" '' "$ending.hidden"; fi
}

[ ! -L "$mount" ] || refuse_link "$mount"
if [ -z "${used_disk:-}" ]; then
  if is_volume "$mount" || { [ -d "$mount" ] && ! is_empty "$mount"; }; then aside "$mount"; fi
  put_folder "$mount" 755 root root
fi
while [ $# -gt 0 ]; do
  aside "$1"
  put_link "$1" "$mount/$2"
  shift 2
done
sync
