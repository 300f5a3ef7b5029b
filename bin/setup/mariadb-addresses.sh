# Prints the addresses on which the server would listen by the choice of its administrator.
. ./lib-mariadb.sh
chosen_addresses
