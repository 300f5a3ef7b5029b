# Runs its input as the administrator of the local server.
. ./lib-mariadb.sh
sql
