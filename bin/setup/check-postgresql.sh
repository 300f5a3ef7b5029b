# UNIT...: logs in to each server of PostgreSQL. Written by "tandem setup", for the key check in agents.ini.
# A server that answers with a refusal has not failed: a restart would not cure a password, a full disk or too many clients.
. ./lib-postgresql.sh
found=$(servers "$@")
[ -n "$found" ] || { echo "no server of PostgreSQL runs"; exit 1; }
for pid in $found; do
  choose "$pid"
  said=$(PGAPPNAME=tandem sql -c 'SELECT 1' 2>&1 </dev/null) && continue
  said=$(echo "$said" | head -n 1 | sed 's/.* failed: //')
  client pg_isready -q -t 0 || [ $? = 1 ] || { echo "$said"; exit 1; }
  refusal=$said
done
[ -z "$refusal" ] || echo "tandem-refused: $refusal"
