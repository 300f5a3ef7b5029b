# Prints the databases that a user has made in this installation.
. ./lib-mariadb.sh
data=$(server_options 2>/dev/null | sed -n 's,^--datadir=/,/,p' | tail -n 1)
find "${data:-/var/lib/mysql}/" -mindepth 1 -maxdepth 1 -xtype d -printf '%f\n' 2>/dev/null |
  grep -vxE 'mysql|sys|performance_schema|lost\+found|[#.].*' || :
