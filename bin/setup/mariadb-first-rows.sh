# As the account of the server, which is stopped. DATADIR PROGRAM OPTION...: runs the statements of the input in a server that reads no
# option file, and that nobody else can reach. Makes the system tables if they are missing.
data=$1 program=$2; shift 2
set -- --datadir="$data" "$@"
if [ ! -d "$data/mysql" ]; then
  if command -v mariadb-install-db >/dev/null; then said=$(mariadb-install-db --no-defaults "$@" --skip-test-db 2>&1 </dev/null)
  else said=$("$program" --no-defaults --initialize-insecure "$@" 2>&1 </dev/null)
  fi || { printf '%s\n' "$said" | grep -i error >&2; exit 1; }
fi
# AppArmor lets the server write to few other places.
work=$(mktemp -d "$data/.tandem.XXXXXX")
"$program" --no-defaults "$@" --skip-grant-tables --skip-networking --skip-log-bin --loose-mysqlx=OFF --socket="$work/socket" \
  --pid-file="$work/pid" --log-error="$work/error.log" </dev/null >/dev/null 2>&1 &
server=$!
trap 'kill $server 2>/dev/null && wait $server; rm -r "$work"' EXIT
sql() { "$(command -v mariadb || command -v mysql)" --no-defaults --socket="$work/socket" --binary-mode --default-character-set=utf8mb4 "$@" mysql; }
until sql -e 'DO 1' </dev/null 2>/dev/null; do
  kill -0 $server 2>/dev/null || { grep -i error "$work/error.log" | tail -n 3 >&2; exit 1; }
  sleep 0.2
done
sql --init-command="SET sql_mode = ''"
