. ./lib-trust.sh
. ./lib-processes.sh

for name in mariadb mysql mysqld; do
  server=$(main_processes "$name" 2>/dev/null | head -n 1)
  [ -z "$server" ] || break
done
# Before MariaDB 10.1, and in some units, the main process is a script.
case $(cat "/proc/$server/comm" 2>/dev/null) in *safe*) server=$(pgrep -P "$server" -x 'mariadbd|mysqld') ;; esac
# The option files of the client may name another socket than the server has. That of MySQL's X protocol is no use.
socket=$(ss -Hxlp | awk -v process="pid=${server:-none}," 'index($0, process) && $5 !~ /mysqlx/ { print $5; exit }')
account=mysql
[ -z "$server" ] || account=$(account_of "$server") || exit
HOME=~root
export HOME
login=
is_logged_in=

# Prints the options of the server, as its account finds them.
server_options() { as_account "$account" my_print_defaults --mysqld 2>/dev/null || as_account "$account" my_print_defaults mysqld server; }

# Prints the option files that the programs read by themselves.
usual_files() {
  found=$("$(roots_program my_print_defaults)" --help 2>/dev/null | sed -n '/^Default options are read/ { n; p; }' | tr ' ' '\n' | grep ^/) || :
  echo "${found:-/etc/my.cnf /etc/mysql/my.cnf}"
}

# FILE DEPTH BY: prints the file and those that it includes, as KEY PATH. BY is the account that has named it, or root. `of-root` marks
# what only root has named, and `foreign` what another account can change.
follow() (
  by=$3
  roots_alone "$1" || { say foreign "$1"; by=$account; }
  [ -f "$1" ] && [ "$2" -lt 10 ] || exit 0
  say option-file "$1"
  [ "$3" != root ] || say of-root "$1"
  read_as "$by" "$1" 2>/dev/null | tr -d '\r' | sed -n 's/^[[:space:]]*!include/&/p' | while read -r word path; do
    if [ "$word" = '!include' ]; then follow "$path" $(($2 + 1)) "$by"; continue; fi
    say option-folder "${path%/}"
    inner=$by
    roots_alone "$path" || { say foreign "$path"; inner=$account; }
    for file in "${path%/}"/*.cnf; do follow "$file" $(($2 + 1)) "$inner"; done
  done
)

# Root must run the client, because the server knows it by its user. Without a client that root may run, each use says why.
client=$(roots_program mariadb mysql 2>&1) || { no_client=$client; client=; }

# PROGRAM ARGUMENT...: runs a client program as the administrator of the local server.
connect() {
  name=$1; shift
  [ -n "$name" ] || { printf '%s\n' "$no_client" >&2; return 1; }
  "$name" ${login:+"$login"} --protocol=socket --host=localhost ${socket:+"--socket=$socket"} "$@"
}

# Runs its input. The client obeys no command of its own in it, such as `system`, and sends the server no file.
sql() { connect "$client" --batch --binary-mode --local-infile=0 --skip-column-names --init-command="SET sql_mode = '', autocommit = 1; SET SESSION TRANSACTION READ WRITE" "$@"; }

# /root/.my.cnf may have the password of root, or name an account with fewer rights. An option file can make the client load a library,
# so it reads only files that root alone can change.
for way in --defaults-file=/root/.my.cnf --no-defaults --defaults-file=/etc/mysql/debian.cnf ''; do
  case $way in
    *=*) if [ ! -f "${way#*=}" ] || ! roots_alone "${way#*=}"; then continue; fi ;;
    '') if (for file in $(usual_files 2>/dev/null); do follow "$file" 0 root; done) | grep -q '^foreign '; then continue; fi ;;
  esac
  login=$way
  if sql -e 'SHOW GRANTS' </dev/null 2>/dev/null | grep -q ' ON \*\.\* .*WITH GRANT OPTION'; then
    # shellcheck disable=SC2034
    is_logged_in=yes
    break
  fi
done

# Prints the value of bind_address that the administrator has chosen, or `none` without a network. The setup of release 0.5.0 has
# added two lines that open the server in each network; those do not count.
chosen_addresses() {
  { server_options; tr '\0' '\n' <"/proc/$server/cmdline"; } | tr '\n' '\t' | sed 's/--skip_networking=OFF\t--bind_address=\*\t//' | tr '\t' '\n' | awk -F= '
    $1 ~ /^--(loose.)?bind.address$/ { list = $2 }
    $1 ~ /^--(loose.)?skip.networking$/ { off = toupper($2) !~ /^(0|OFF|FALSE)$/ }
    END { print off ? "none" : (list == "" ? "*" : list) }'
}
