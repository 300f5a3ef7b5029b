# 'USER...', and PATH MODE OWNER GROUP RIGHT of each folder, the outer ones first: makes those that are missing. With the right `own`,
# one of the accounts may have chosen the name, so it must be able to make that folder here too.
. ./lib-trust.sh
users=$1; shift
while [ $# -gt 0 ]; do
  if ! is_there "$1"; then
    # shellcheck disable=SC2086
    [ "$5" != own ] || (reach "$1" && may_replace $users) ||
      distrust "$1" 'is named by the service, whose account could make it on the other machine, but not on this one; make it by hand'
    put_folder "$1" "$2" "$3" "$4"
  fi
  shift 5
done
