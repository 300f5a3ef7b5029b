# Prints the databases that a user has made in this installation.
. ./lib-mariadb.sh
# The running server knows its datadir best. Its program knows its option files, and its own default.
data=
[ -z "$is_logged_in" ] || data=$(sql --raw -e 'SELECT @@datadir' </dev/null)
for program in mariadbd mysqld /usr/libexec/mariadbd /usr/libexec/mysqld; do
  if [ -n "$data" ] || ! command -v $program >/dev/null; then continue; fi
  data=$(as_account "$account" $program --verbose --help "--log-bin-index=$(mktemp -u)" 2>/dev/null | sed -n 's,^datadir  */,/,p')
done
[ -n "$data" ] || data=$(server_options 2>/dev/null | sed -n 's,^--datadir=/,/,p' | tail -n 1)
# A server that was removed has left its data in one of the usual folders.
if [ -n "$data" ]; then set -- "$data/"; else set -- /var/lib/mysql/ /var/lib/mariadb/; fi
case $1 in /*) ;; *) distrust "$1" 'is named as the datadir, but is not a full path' ;; esac
find "$@" -mindepth 1 -maxdepth 1 -xtype d -printf '%f\n' 2>/dev/null |
  grep -vxE 'mysql|sys|performance_schema|lost\+found|[#.].*' || :
