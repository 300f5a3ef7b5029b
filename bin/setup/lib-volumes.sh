. ./lib-trust.sh
. ./lib-mounts.sh

# FROM TO: gives a disk of /etc/fstab another mount point. It may have been broken off before.
move_volume() {
  roots_alone "${1%/*}/" || distrust "$1" 'lies in a folder that another account can change, so root mounts nothing there'
  put_folder "$2" 755 root root
  ! mountpoint -q "$1" || umount "$1"
  # shellcheck disable=SC2016
  filter_file /etc/fstab '' awk -v from="$1" -v to="$2" '$1 !~ /^#/ && ($2 == from || $2 == from "/") && match($0, /^[ \t]*[^ \t]+[ \t]+/) {
    $0 = substr($0, 1, RLENGTH) to substr($0, RLENGTH + length(from) + 1) } 1'
  systemctl daemon-reload
  mountpoint -q "$2" || mount "$2"
}

is_empty() { [ -n "$(find "$1" -maxdepth 0 -type d -empty 2>/dev/null)" ]; }
