# ENDING MOUNT, and FOLDER NAME of each linked folder.
# The new mount point belongs to root, so a service that is started by mistake cannot make new data in it.
ending=$1 mount=$2; shift 2
umask 022
if [ -n "$(ls -A "$mount" 2>/dev/null)" ]; then mv -T "$mount" "$mount$ending"; fi
mkdir -p "$mount"
while [ $# -gt 0 ]; do
  [ ! -e "$1" ] || mv -T "$1" "$1$ending"
  mkdir -p "${1%/*}/"
  ln -sT "$mount/$2" "$1"
  shift 2
done
sync
