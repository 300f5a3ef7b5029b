# passwd|group NAME NUMBER: gives an account and its files a free number. The files come first, so a second call finishes the work.
. ./lib-trust.sh
. ./lib-local.sh
table=$1 name=$2 new=$3
old=$(awk -F: -v name="$name" '$1 == name { print $3 }' "/etc/$table")
[ -n "$old" ] || { echo "$name is not in /etc/$table; give it the number $new where it is defined" >&2; exit 1; }
[ "$old" != 0 ] || { echo "$name has the number of root" >&2; exit 1; }
[ "$old" != "$new" ] || exit 0
if [ "$table" = passwd ]; then test=-uid colon='' fields=Uid; else test=-gid colon=: fields='Gid|Groups'; fi

# chown takes the bits setuid and setgid from a program. Where another account could put a link in its place, they stay away.
# It also takes the capabilities of a file, and changes no ACL.
give_files() {
  find_local "$test" "$old" -type f -perm /6000 -printf '%m %p\n' | while read -r mode path; do
    if [ -f "$path" ] && roots_alone "${path%/*}/" && [ "$(stat -c %a -- "$path")" = "$mode" ]; then
      chown -h "$colon$new" -- "$path"
      chmod "$mode" -- "$path"
    fi
  done
  find_local "$test" "$old" -execdir chown -h --from="$colon$old" "$colon$new" {} +
}

units=
for status in $(grep -lsE "^($fields):(.*[[:space:]])?$old([[:space:]]|\$)" /proc/[0-9]*/status || :); do
  process=${status%/status}
  [ "$(readlink "$process/ns/pid")" = "$(readlink /proc/self/ns/pid)" ] || continue
  unit=$(sed -nE 's,^(0:|[0-9]+:name=systemd):.*/system\.slice/([^/]+\.slice/)*([^/]+\.service).*,\3,p' "$process/cgroup" 2>/dev/null) || continue
  if [ -n "$unit" ]; then units="$units $unit"
  elif [ "$table" = passwd ]; then echo "$(cat "$process/comm") (process ${process#/proc/}) runs as $name; end it" >&2; exit 1
  fi
done

# The active units that stop with these, and their sockets.
neighbours() (
. ./active-neighbours.sh
)

start_again() { for unit in $units; do systemctl start -- "$unit" 2>/dev/null || :; done; }

give_files
if [ -n "$units" ]; then
  # shellcheck disable=SC2086
  units="$(neighbours $units) $units"
  trap start_again EXIT
  # shellcheck disable=SC2086
  systemctl stop -- $units
fi
if [ "$table" = passwd ]; then usermod -u "$new" "$name"; else groupmod -g "$new" "$name"; fi
start_again
# They may have made files until their stop.
[ -z "$units" ] || give_files
sync
trap - EXIT
for unit in $units; do
  systemctl start -- "$unit" || { echo "$unit does not start now that $name has the number $new; to see why, type: journalctl -u $unit" >&2; exit 1; }
done
