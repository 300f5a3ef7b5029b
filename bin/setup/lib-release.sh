. ./lib-work.sh

# A process that was just ended, or udev, may still hold the device for a moment.
soon() { for _ in $(seq 30); do "$@" 2>/dev/null && return; sleep 1; done; "$@"; }

# RESOURCE
release() {
  ! mountpoint -q "$staging" || soon umount "$staging"
  case $(drbdadm role "$1" 2>/dev/null) in Primary*) soon drbdadm secondary "$1" ;; esac
}
