# Prints something if a user has stored data in this installation. PostgreSQL numbers what users create from 16384.
{ printf '%s\n' /var/lib/postgresql /var/lib/pgsql; pg_lsclusters -h 2>/dev/null | awk '{ print $6 }'; } |
  while read -r folder; do find "$folder/" -path '*/base/*' -printf '%f\n' 2>/dev/null || :; done |
  awk '$1 + 0 >= 16384 && !told++ { print "tables or databases of PostgreSQL" }'
