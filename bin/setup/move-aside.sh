# ENDING MOUNT, and FOLDER NAME of each linked folder.
# The new mount point belongs to root, so a service that is started by mistake cannot make new data in it.
. ./lib-trust.sh
ending=$1 mount=$2; shift 2
[ ! -L "$mount" ] || refuse_link "$mount"
[ -z "$(find "$mount" -maxdepth 0 -type d ! -empty 2>/dev/null)" ] || rename "$mount" '' "$ending"
put_folder "$mount" 755 root root
while [ $# -gt 0 ]; do
  rename "$1" '' "$ending"
  put_link "$1" "$mount/$2"
  shift 2
done
sync
