# DISK UUID MOUNT: prints a sentence if somebody has mounted the new file system by hand, and so may have run the service on it.
# ext4 notes where it was last used.
. ./lib-mounts.sh
. ./lib-work.sh
blockdev --flushbufs "$1" 2>/dev/null || :
facts=$(dumpe2fs -h "$1" 2>/dev/null) || [ $? -lt 126 ] # it fails on a disk without a file system
case $facts in *"$2"*) place=$(echo "$facts" | sed -n 's/^Last mounted on: *//p') ;; *) exit 0 ;; esac
! mountpoint -q "$3" || is_volume "$3" || place=$3
case $place in "$staging" | '<not available>') ;; *) echo "the new disk was mounted on $place by hand, and may have the newest data" ;; esac
