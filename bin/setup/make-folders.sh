# Takes PATH MODE OWNER GROUP of each folder, the outer ones first, and makes those that are missing.
while [ $# -gt 0 ]; do
  if [ ! -e "$1" ] && [ ! -L "$1" ]; then
    mkdir -m "$2" "$1"
    ! getent passwd "$3" >/dev/null || chown "$3" "$1"
    ! getent group "$4" >/dev/null || chgrp "$4" "$1"
  fi
  shift 4
done
