. ./lib-mounts.sh
cd /
read -r _ _ _ command _ <"/proc/$PPID/stat"

blame() { pid=${1#/proc/}; pid=${pid%%/*}; echo "$(cat "/proc/$pid/comm") (process $pid) $2" >&2; exit 1; }

# A container may have another folder of the same name.
# shellcheck disable=SC2154
is_elsewhere() {
  pid=${1#/proc/}; process=/proc/${pid%%/*}
  [ "$1" != "$process/mountinfo" ] && [ "$(readlink "$process/ns/mnt")" != "$(readlink /proc/self/ns/mnt)" ] &&
    [ -d "$process/root$path" ] && [ "$(stat -Lc %d:%i "$process/root$path")" != "$(stat -Lc %d:%i "$path")" ]
}

# Calls `refuse` for each process that could go on writing to $path: by an open file, a mapping, its working directory, or a mount.
# The working directory of a login, and that of this command, do not count. The names in /proc have no blanks.
# shellcheck disable=SC2044
find_users() {
  [ -d "$path" ] || return 0
  # Each process has the mount of a disk, under the name that it had when the process got mounts of its own.
  own=''
  ! is_volume "$path" || own=${path%.before-tandem-*}
  for user in $(set +e
    find /proc/[0-9]*/fd /proc/[0-9]*/root -maxdepth 1 -type l \( -lname "$path" -o -lname "$path/*" \) 2>/dev/null
    grep -lsF " $path/" /proc/[0-9]*/maps
    mounts_of "$path" /proc/[0-9]*/mountinfo | awk -v own="$own" -v path="$path" 'own == "" || ($2 != own && $2 != path) { print $1 }'); do refuse "$user"; done
  for user in $(find /proc/[0-9]*/cwd -maxdepth 0 \( -lname "$path" -o -lname "$path/*" \) 2>/dev/null); do
    case $user in /proc/$PPID/* | /proc/$command/*) continue ;; esac
    [ "$(sed 's/.*) //' "${user%cwd}stat" 2>/dev/null | cut -d' ' -f5)" != 0 ] || refuse "$user"
  done
}
