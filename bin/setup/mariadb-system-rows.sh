# TABLE...: prints the rows of these tables of the database mysql, as statements.
. ./lib-mariadb.sh
dump=$(roots_program mariadb-dump mysqldump)
connect "$dump" --no-create-info --replace --complete-insert --compact --skip-lock-tables --skip-triggers --no-tablespaces \
  --loose-set-gtid-purged=OFF mysql "$@"
