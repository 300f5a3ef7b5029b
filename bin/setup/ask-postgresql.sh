# UNIT...: prints a line for each server: its port, its user and its program.
. ./lib-postgresql.sh
for pid in $(servers "$@"); do
  choose "$pid"
  # The server would wait for ever on such a file.
  for file in "/proc/$pid/cwd"/*.conf; do
    [ ! -p "$file" ] || distrust "$(readlink "/proc/$pid/cwd")/${file##*/}" 'is a pipe; put the file back'
  done
  say "$PGPORT $account" "$(program_of "$pid")"
done
