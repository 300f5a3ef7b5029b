# RESOURCE PORT DEVICE, and options of mkfs.ext4
. ./lib-work.sh
. ./lib-connected.sh
name=$1 port=$2 device=$3; shift 3
until_connected 60 "$name" "$port"
drbdadm primary --force "$name"
mkfs.ext4 -q -E nodiscard "$@" "$device" </dev/null
mkdir -p "$staging"
# The copy brings the links of the data here, and root must not write through them.
mount -t ext4 -o nosymfollow "$device" "$staging"
