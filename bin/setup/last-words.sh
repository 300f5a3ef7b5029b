# SINCE 'UNIT...' LOG...: prints what the units have written to the journal since that second, and the end of their logs.
since=$1 units=$2; shift 2
journalctl --sync || :
for unit in $units; do
  journalctl -q -o cat -a --no-pager -n 40 --since "@$since" -u "$unit" -u "$unit@*" || :
done
for log; do
  find "$log" -maxdepth 1 -type f -newermt "@$since" 2>/dev/null | while read -r file; do
    echo "The end of $file:"
    tail -n 20 "$file"
  done
done
