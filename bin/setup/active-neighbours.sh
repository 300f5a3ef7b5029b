# UNIT...: prints the active units that stop with these, and their sockets and timers, which fail if they cannot start them.
set -f
all=" $* "
while [ $# -gt 0 ]; do
  found=$(systemctl show --value -p ConsistsOf,RequiredBy,BoundBy,TriggeredBy -- "$@" 2>/dev/null) || :
  set --
  for unit in $found; do
    case $unit in *.target) continue ;; esac
    case $all in *" $unit "*) continue ;; esac
    all="$all$unit "
    if systemctl -q is-active -- "$unit"; then echo "$unit"; set -- "$@" "$unit"; fi
  done
done
