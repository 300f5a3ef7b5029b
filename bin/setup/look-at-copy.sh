# RESOURCE: prints what this host has of it, as KEY VALUE: its file, the disks, and the generations of the data (UUIDs) in their meta data.
echo "host $(uname -n)"
dump=$(drbdadm dump "$1" 2>/dev/null) || exit 0
printf '%s\n' "$dump" | sed -n 's/^# defined at \(.*\):[0-9]*$/file \1/p' | tail -n 1
for device in $(drbdadm sh-dev "$1" 2>/dev/null); do
  bytes=$(blockdev --getsize64 "$device" 2>/dev/null) || bytes=0
  echo "bytes $bytes"
done
for disk in $(drbdadm sh-ll-dev "$1" 2>/dev/null); do
  echo "disk $disk"
  if [ -b "$disk" ]; then echo "size $(blockdev --getsize64 --getss "$disk" | xargs) $(readlink -f "$disk")"; fi
done
generations=$(drbdadm get-gi "$1" 2>/dev/null </dev/null) || exit 0
printf '%s\n' "$generations" | sed -n 's/^[0-9A-Fa-f]\{16\}:.*/generations &/p'
