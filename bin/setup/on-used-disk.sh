# SCRIPT ARGUMENT...: runs the script where the kernel follows no link on the disk at $used_disk, because the copy brings those of the data.
. ./lib-work.sh
mountpoint -q "$used_disk" || { echo "$used_disk is no longer mounted here" >&2; exit 1; }
[ -d "$staging" ] || mkdir -m 700 "$staging"
export used_disk
# shellcheck disable=SC2016
exec unshare --mount --propagation slave sh -ec 'mount -o remount,bind,nosymfollow "$used_disk"; text=$1; shift; eval "$text"' sh "$@"
