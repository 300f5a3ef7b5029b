# SINCE 'UNIT...' 'USER...' LOG...: prints what the units have written to the journal since that second, and the end of those logs that
# their accounts may read.
. ./lib-trust.sh
since=$1 units=$2 users=$3; shift 3
journalctl --sync || :
for unit in $units; do
  journalctl -q -o cat -a --no-pager -n 40 --since "@$since" -u "$unit" -u "$unit@*" || :
done
for log; do
  find "$log" -maxdepth 1 -type f -newermt "@$since" 2>/dev/null | while read -r file; do
    for user in $users; do
      end=$(with_rights_of "$user" timeout 10 tail -n 20 -- "$file" 2>/dev/null) || continue
      printf 'The end of %s:\n%s\n' "$file" "$end"
      break
    done
  done
done
