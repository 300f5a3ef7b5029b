# `apt`, `dnf` or `none`. Prints `update NAME OLD NEW` for each package that an update would bring, with tabs; a new one has no OLD.
# Prints `reboot` if the host needs one already.
. ./lib-apt.sh
booted=$(systemctl show --value -p UserspaceTimestamp --timestamp=unix)
if [ -e /run/reboot-required ] || [ -n "$(find /boot -maxdepth 1 -name 'vmlinuz-*' -newerct "$booted" 2>/dev/null)" ] ||
  grep -qsE '/libc[.-][^/]* \(deleted\)$' /proc/1/maps "/proc/$(systemctl show --value -p MainPID dbus)/maps" "/proc/$(systemctl show --value -p MainPID tandem-beat)/maps"; then
  echo reboot
fi
case $1 in
apt)
  said=$(apt_get update 2>&1) || { printf '%s\n' "$said" | grep '^E: ' >&2; exit 1; }
  unfinished=$(dpkg --audit)
  [ -z "$unfinished" ] || printf 'update\tan unfinished run of dpkg\t\t\n'
  said=$(LC_ALL=C apt_get --simulate --fix-broken --with-new-pkgs upgrade) || [ -n "$unfinished" ]
  printf '%s\n' "$said" | sed -nE 's/^Inst ([^ :]+)[^ ]* (\[([^]]*)\] )?\(([^ ]+).*/update\t\1\t\3\t\4/p'
  ;;
dnf)
  said=$(dnf -q --refresh repoquery --upgrades --latest-limit 1 --qf '%{name} %{version}-%{release}\n')
  printf '%s\n' "$said" | while read -r name new; do
    [ -z "$new" ] || printf 'update\t%s\t%s\t%s\n' "$name" "$(rpm -q --qf '%{VERSION}-%{RELEASE}\n' "$name" | tail -n 1)" "$new"
  done
  ;;
esac
