# PORT UNIT...: prints the addresses on which that server would listen by the choice of its administrator.
. ./lib-postgresql.sh
choose_by_port "$@"
chosen_addresses
