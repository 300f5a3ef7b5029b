# UNIT...: logs in to each server of PostgreSQL. Written by "tandem setup", for the key check in agents.ini.
# A server that answers with a refusal has not failed: a restart would not cure a password, a full disk or too many clients.
. ./lib-postgresql.sh
. ./lib-warnings.sh
found=$(servers "$@")
[ -n "$found" ] || { echo "no server of PostgreSQL runs"; exit 1; }
# A new value that needs a restart has the same error as a wrong one. It is marked as pending once the session has read the files.
query="SELECT name, setting FROM pg_settings WHERE name ~ '^(${durable_names:?})\$' AND setting = 'off'
  OR name LIKE 'ssl%file' AND current_setting('ssl') = 'on'
  UNION SELECT 'synchronous_commit', 'off for a role or database' FROM pg_db_role_setting, unnest(setconfig) one
    WHERE one ~* '${quick_commits:?}'
  UNION SELECT 'wrong', 'line ' || line_number || ' of pg_hba.conf: ' || error FROM pg_hba_file_rules WHERE error IS NOT NULL
  UNION SELECT 'wrong', 'line ' || sourceline || ' of ' || sourcefile || ': ' || error FROM pg_file_settings
    WHERE error NOT LIKE '%without restarting%' AND NOT EXISTS (SELECT FROM pg_settings one WHERE one.name = lower(pg_file_settings.name) AND pending_restart)"

look() {
  said=$(sql -c "SELECT DISTINCT 'file', sourcefile FROM pg_file_settings" -c "$query" 2>/dev/null </dev/null) || return
  data=/proc/$server/cwd
  on_disk "$data" "$data/pg_wal" "$data"/pg_tblspc/*
  listens "$PGPORT" "$(readlink "$data")"
  echo "$said" | while IFS='|' read -r name value; do
    case $name in
      ssl* | file) on_both "$value" ;;
      wrong) warn "the service would not start again, because of $value; correct that line on both nodes" ;;
      ?*) [ "${value%% *}" != off ] || durable "$name" "$value" on ;;
    esac
  done
}

export PGAPPNAME=tandem
for pid in $found; do
  choose "$pid"
  # The database postgres may have been dropped.
  if said=$(client psql -Xw -c 'SELECT 1' postgres 2>/dev/null </dev/null || client psql -Xw -c 'SELECT 1' template1 2>&1 </dev/null); then
    remarks "postgresql-$PGPORT"
    continue
  fi
  said=$(echo "$said" | head -n 1 | sed 's/.* failed: //')
  client pg_isready -q -t 0 || [ $? = 1 ] || { echo "$said"; exit 1; }
  refusal=$said
done
[ -z "$refusal" ] || echo "tandem-refused: $refusal"
