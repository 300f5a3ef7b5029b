# As the account of the server. FOLDER [OPTION...]: makes the received files consistent, and prints their place in the binary log.
# With options for the server, it also disables the scheduled events, which would run as soon as the server starts.
. ./lib-backup.sh
cd "$1" || exit
shift
# shellcheck disable=SC3045
ulimit -n "$(ulimit -H -n)" || :
fail() { { grep -iE 'error|fatal' tandem-log || tail -n 1 tandem-log; } | head -n 3 >&2; exit 1; }
mariadb-backup --defaults-file="$PWD/backup-my.cnf" --prepare --target-dir="$PWD" --use-memory=256M >tandem-log 2>&1 || fail
[ $# = 0 ] || echo "UPDATE mysql.event SET status = 'SLAVESIDE_DISABLED', modified = modified WHERE status = 'ENABLED';" |
  mariadbd --defaults-file="$PWD/backup-my.cnf" "$@" --datadir="$PWD" --bootstrap --skip-innodb --default-storage-engine=Aria >tandem-log 2>&1 || fail
sync -f .
cat ./*_binlog_info
