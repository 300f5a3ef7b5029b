#!/bin/sh
# machine.sh FOLDER CONTROL-GROUP...: makes the control groups, and mounts a new disk at FOLDER/disk. The disk is a loop device in
# memory, so that no load reaches a disk of this machine. At the end of standard input it removes all that, and FOLDER. So nothing
# is left, however the bench ends.
set -e
dir=$1
shift
trap '' INT TERM HUP PIPE

remove() {
  set +e
  if mountpoint -q "$dir/disk"; then fsfreeze --unfreeze "$dir/disk" 2>/dev/null; fi
  for group; do
    # A process cannot end while the disk hangs.
    for _ in $(seq 6000); do
      if [ ! -d "$group" ] || rmdir "$group" 2>/dev/null; then break; fi
      xargs -r kill -KILL <"$group/cgroup.procs" 2>/dev/null
      sleep 0.1
    done
  done
  for folder in disk memory; do
    umount --lazy "$dir/$folder" 2>/dev/null
    rmdir "$dir/$folder"
  done
  rmdir "$dir"
}
trap 'remove "$@"' EXIT

mkdir "$dir/memory" "$dir/disk" "$@"
mount -t tmpfs -o size=4g,mode=700 tmpfs "$dir/memory"
truncate -s 4g "$dir/memory/image"
mkfs.ext4 -q "$dir/memory/image"
mount -o loop "$dir/memory/image" "$dir/disk"
echo ready
cat >/dev/null
