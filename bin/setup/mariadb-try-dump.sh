# Takes options of the dump program.
. ./lib-mariadb.sh
connect "$(command -v mariadb-dump || command -v mysqldump)" "$@" >/dev/null
