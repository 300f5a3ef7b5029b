# The "name converter" of rsyncd.conf(5) for the copies of keep. It runs outside the chroot of rsync.
. ./lib-owners.sh
PATH=$PATH:/usr/sbin:/sbin
while read -r kind name; do
  # After an empty answer, rsync would take the number of the other host.
  case $kind in
    usr) number_of passwd "$name" || echo 65533 ;;
    grp) number_of group "$name" || echo 65533 ;;
    *) echo ;;
  esac </dev/null
done
