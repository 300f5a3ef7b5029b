# SOCKET: sets $server and $account to the process of the database server that listens there, and its account.
. ./lib-trust.sh
find_listener() {
  server=$(ss -Hxlp src "$1" | sed -n 's/.*,pid=\([0-9]*\),fd=.*/\1/p' | sort -n | tail -n 1)
  tr '\0' '\n' 2>/dev/null <"/proc/${server:-none}/cmdline" | grep -qE '(^|/)(mariadbd|mysqld)$' ||
    distrust "$1" 'is not the socket of a database server on this host'
  account=$(account_of "$server")
}
