# UNIT...: prints a line for each server: its port, its user and its program.
. ./lib-postgresql.sh
for pid in $(servers "$@"); do
  choose "$pid"
  refuse_pipes "$pid"
  say "$PGPORT $account" "$(program_of "$pid")"
done
