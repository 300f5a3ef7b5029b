# NAME...: gives the copies their places on the disk at $used_disk. It may be repeated.
. ./lib-work.sh
mountpoint -q "$used_disk" || { echo "$used_disk is no longer mounted here" >&2; exit 1; }
for name; do [ -e "$used_disk/$name" ] || mv -T "$staging/$name" "$used_disk/$name"; done
[ ! -d "$staging" ] || rmdir "$staging"
sync -f "$used_disk"
