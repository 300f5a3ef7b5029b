# DEVICE [OWN-FILE]: prints facts as KEY VALUE. Only an exclusive open finds each user in the kernel, also a mount in another namespace; the
# other questions give the user a name.
[ -b "$1" ] || { echo missing; exit; }
echo "bytes $(blockdev --getsize64 "$1")"
echo "sector $(blockdev --getss "$1")"
real=$(readlink -f "$1")
case $1$real in
  /dev/disk/* | */dev/dm-*) ;;
  *)
    for link in /dev/disk/by-id/wwn-* /dev/disk/by-id/*; do
      case $link in */lvm-pv-*) ;; *) [ "$(readlink -f "$link")" != "$real" ] || echo "id $link" ;; esac
    done
    ;;
esac
[ "$(blockdev --getro "$1")" = 0 ] || echo "use it is read-only"
lsblk -nrpo NAME,MOUNTPOINT "$1" | while read -r part place; do
  case $place in '') ;; '[SWAP]') echo "use $part is swap space" ;; *) echo "use $part is mounted on $place" ;; esac
done
lsblk -nrpo NAME,TYPE "$1" | sed 1d | while read -r name type; do
  [ "$type" = part ] || echo "use it is a part of $name"
done
for part in $(lsblk -nrpo KNAME "$1"); do
  find /proc/[0-9]*/fd -maxdepth 1 -lname "$part" 2>/dev/null | while IFS=/ read -r _ _ pid _; do
    name=$(cat "/proc/$pid/comm" 2>/dev/null) || continue
    case $name in *udev*) ;; *) echo "use $name (process $pid) has it open" ;; esac
  done
done
if command -v perl >/dev/null; then perl -MFcntl -e 'sysopen my $disk, $ARGV[0], O_RDONLY | O_EXCL or exit 1' "$1"
else python3 -c 'import os, sys; os.open(sys.argv[1], os.O_RDONLY | os.O_EXCL)' "$1" 2>/dev/null
fi || echo "use the kernel or a program holds it"
for file in /etc/fstab /etc/crypttab /etc/drbd.conf /etc/drbd.d/*.res; do
  [ "$file" != "${2-}" ] || continue
  sed 's/#.*//' "$file" 2>/dev/null | grep -oE '(/dev/|(PART)?(UUID|LABEL)=)[^[:space:];"]+' | while read -r word; do
    case $word in *=*) word=$(findfs "$word" 2>/dev/null) || continue ;; esac
    if lsblk -nrpo KNAME "$real" | grep -qxF "$(readlink -f "$word")"; then echo "use $file names it"; fi
  done
done
blockdev --flushbufs "$1"
found=$(wipefs --no-act --noheadings --output TYPE "$1")
for type in $found; do echo "signature $type"; done
