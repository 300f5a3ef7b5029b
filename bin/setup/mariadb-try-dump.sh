# Takes options of the dump program.
. ./lib-mariadb.sh
dump=$(roots_program mariadb-dump mysqldump)
connect "$dump" "$@" >/dev/null
