# The undo of move-aside. `mv -T` replaces only an empty folder, and a job of root may have written into the new mount point.
. ./lib-volumes.sh
ending=$1 mount=$2; shift 2

back() {
  is_folder "$1$ending" || return 0
  if ! in_fstab "$1" || ! is_empty "$1$ending"; then
    is_empty "$1" || rename "$1" '' "$ending.stray"
    if ! in_fstab "$1$ending"; then rename "$1" "$ending" ''; return; fi
    rename "$1" "$ending.hidden" ''
  fi
  move_volume "$1$ending" "$1"
  ! is_empty "$1$ending" || remove "$1$ending"
}

while [ $# -gt 0 ]; do
  [ "$(readlink "$1")" != "$mount/$2" ] || remove "$1"
  back "$1"
  shift 2
done
back "$mount"
sync
