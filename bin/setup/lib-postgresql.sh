. ./lib-trust.sh
. ./lib-processes.sh

# UNIT...: prints the process of each PostgreSQL server.
servers() { for pid in $(main_processes "$@"); do [ ! -e "/proc/$pid/cwd/postmaster.pid" ] || echo "$pid"; done; }

# PID: from now on, `client` reaches that server.
choose() {
  server=$1
  account=$(account_of "$1") || exit
  noted=$(cd -P "/proc/$1/cwd" && read_as "$account" postmaster.pid | head -c 8192) || :
  PGPORT=$(printf '%s\n' "$noted" | sed -n 4p)
  PGHOST=$(printf '%s\n' "$noted" | sed -n 5p)
  PGHOST=${PGHOST:-127.0.0.1}
  case $PGPORT in '' | *[!0-9]* | ??????*) distrust "$(readlink "/proc/$1/cwd")/postmaster.pid" 'has no port in its line 4; restart the server' ;; esac
  # With another search path, a function of any role could take the place of a built-in one, and would run as the superuser.
  PGOPTIONS='-c search_path=pg_catalog,pg_temp -c statement_timeout=0 -c default_transaction_read_only=off -c client_min_messages=error'
  export PGPORT PGHOST PGOPTIONS
}

# PORT UNIT...
choose_by_port() {
  port=$1; shift
  for pid in $(servers "$@"); do choose "$pid"; [ "$PGPORT" != "$port" ] || return 0; done
  echo "no server of PostgreSQL runs on port $port" >&2
  return 1
}

# PROGRAM ARGUMENT...: runs a client of the version of the server, as its user.
client() {
  name=$(dirname "$(program_of "$server")")/$1; shift
  as_account "$account" "$name" "$@"
}

# Runs its input in $PGDATABASE. The database postgres may have been dropped.
sql() {
  [ -n "$PGDATABASE" ] || client psql -Xw -c '' postgres </dev/null 2>/dev/null || PGDATABASE=template1
  (export PGDATABASE="${PGDATABASE:-postgres}"; client psql -XqAtw -v ON_ERROR_STOP=1 "$@")
}

# Prints the value of listen_addresses that the administrator has chosen. The setup of release 0.5.0 has added a line that opens the
# server in each network; that does not count.
chosen_addresses() {
  sql -c "SELECT COALESCE((SELECT setting FROM pg_settings WHERE name = 'listen_addresses' AND source = 'command line'),
    (SELECT setting FROM pg_file_settings WHERE lower(name) = 'listen_addresses' AND (setting <> '*' OR
      (string_to_array(encode(pg_read_binary_file(sourcefile), 'escape'), chr(10)))[sourceline - 1] IS DISTINCT FROM '# Added by tandem setup.')
    ORDER BY seqno DESC LIMIT 1), 'localhost')" </dev/null
}
