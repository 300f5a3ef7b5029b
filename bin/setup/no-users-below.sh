# MOUNT. A program that systemd does not start may begin between the rename and the mount. What it writes then is not on the disk.
. ./lib-users.sh
path=$1 below=$(stat -c %d "$1/..")
refuse() {
  [ "$(stat -Lc %d "$1" 2>/dev/null)" != "$below" ] ||
    blame "$1" "has started without the new disk, and uses a folder $path that the disk hides; stop that process"
}
find_users
