# GROUP NODE: moves the group to that node, as soon as that can take it. It may be there already.
end=$(($(date +%s) + 300))
until said=$(tandem move "$1" --to "$2" 2>&1); do
  [ "$(date +%s)" -lt "$end" ] || { printf '%s\n' "$said" >&2; exit 1; }
  sleep 1
done
