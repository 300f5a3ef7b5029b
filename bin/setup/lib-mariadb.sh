. ./lib-processes.sh

for name in mariadb mysql mysqld; do
  server=$(main_processes "$name" 2>/dev/null | head -n 1)
  [ -z "$server" ] || break
done
# Before MariaDB 10.1, and in some units, the main process is a script.
case $(cat "/proc/$server/comm" 2>/dev/null) in *safe*) server=$(pgrep -P "$server" -x 'mariadbd|mysqld') ;; esac
# The option files of the client may name another socket than the server has. That of MySQL's X protocol is no use.
socket=$(ss -Hxlp | awk -v process="pid=${server:-none}," 'index($0, process) && $5 !~ /mysqlx/ { print $5; exit }')
client=$(command -v mariadb || command -v mysql) || :
HOME=~root
export HOME
login=
is_logged_in=

# PROGRAM ARGUMENT...: runs a client program as the administrator of the local server.
connect() {
  name=$1; shift
  "$name" ${login:+"$login"} --protocol=socket --host=localhost ${socket:+"--socket=$socket"} "$@"
}

# Runs its input.
sql() { connect "$client" --batch --skip-column-names --init-command="SET sql_mode = '', autocommit = 1" "$@"; }

# /root/.my.cnf may have the password of root, or name an account with fewer rights.
for login in '' --no-defaults --defaults-file=/etc/mysql/debian.cnf ''; do
  if sql -e 'SHOW GRANTS' </dev/null 2>/dev/null | grep -q ' ON \*\.\* .*WITH GRANT OPTION'; then
    # shellcheck disable=SC2034
    is_logged_in=yes
    break
  fi
done
