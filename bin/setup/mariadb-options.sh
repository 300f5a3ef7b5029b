# Prints the options that the server finds in its files.
. ./lib-mariadb.sh
command -v my_print_defaults >/dev/null || exit 0
server_options
