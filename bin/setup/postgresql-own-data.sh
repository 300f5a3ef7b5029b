# Prints something if a user has stored data in this installation. PostgreSQL numbers what users create from 16384.
. ./lib-trust.sh
{ printf '%s\n' /var/lib/postgresql /var/lib/pgsql; as_account postgres timeout 20 pg_lsclusters -h 2>/dev/null | awk '$6 ~ /^\// { print $6 }'; } |
  while read -r folder; do find "$folder/" -path '*/base/*' -printf '%f\n' 2>/dev/null || :; done |
  awk '$1 + 0 >= 16384 && !told++ { print "tables or databases of PostgreSQL" }'
