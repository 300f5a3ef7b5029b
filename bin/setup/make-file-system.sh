# RESOURCE PORT DEVICE, and options of mkfs.ext4
. ./lib-work.sh
. ./lib-connected.sh
name=$1 port=$2 device=$3; shift 3
until_connected 60 "$name" "$port"
drbdadm primary --force "$name"
mkfs.ext4 -q -E nodiscard "$@" "$device" </dev/null
mkdir -p $staging
mount -t ext4 "$device" $staging
