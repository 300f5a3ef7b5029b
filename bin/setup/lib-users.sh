. ./lib-mounts.sh
cd /
read -r _ _ _ command _ <"/proc/$PPID/stat"

blame() { pid=${1#/proc/}; pid=${pid%%/*}; echo "$(cat "/proc/$pid/comm") (process $pid) $2" >&2; exit 1; }

# Calls `refuse` for each process that could go on writing to $path: by an open file, a mapping, its working directory, or a mount.
# The working directory of a login, and that of this command, do not count. The names in /proc have no blanks.
# shellcheck disable=SC2044
find_users() {
  [ -d "$path" ] || return 0
  for user in $(set +e
    find /proc/[0-9]*/fd /proc/[0-9]*/root -maxdepth 1 -type l \( -lname "$path" -o -lname "$path/*" \) 2>/dev/null
    grep -lsF " $path/" /proc/[0-9]*/maps
    mounts_of "$path" /proc/[0-9]*/mountinfo | cut -d' ' -f1); do refuse "$user"; done
  for user in $(find /proc/[0-9]*/cwd -maxdepth 0 \( -lname "$path" -o -lname "$path/*" \) 2>/dev/null); do
    case $user in /proc/$PPID/* | /proc/$command/*) continue ;; esac
    [ "$(sed 's/.*) //' "${user%cwd}stat" 2>/dev/null | cut -d' ' -f5)" != 0 ] || refuse "$user"
  done
}
