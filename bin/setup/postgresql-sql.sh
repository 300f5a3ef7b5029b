# DATABASE PORT UNIT...: runs its input as the administrator. DATABASE may be empty.
. ./lib-postgresql.sh
PGDATABASE=$1; shift
choose_by_port "$@"
sql -f -
