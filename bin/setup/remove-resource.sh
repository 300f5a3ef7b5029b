# The disk may have been given to something else since, or may have another name after a boot. Then it is left alone.
name=$1 file=$2 disk=$3 bytes=$4 uuid=$5
[ -e "$file" ] || exit 0
[ ! -e /proc/drbd ] || drbdadm down "$name"
if [ "$(blockdev --getsize64 "$disk")" = "$bytes" ]; then
  blockdev --flushbufs "$disk"
  found=$(wipefs --no-act --noheadings --output TYPE,UUID "$disk")
  echo "$found" | grep -qvE "^(drbd .*|ext4 +$uuid *|)$" || wipefs --quiet --all "$disk"
fi
rm "$file"
