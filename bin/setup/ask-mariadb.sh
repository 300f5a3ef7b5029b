# Prints facts about the running server as KEY VALUE: its user, program and arguments, and its option files in their order.
. ./lib-mariadb.sh
[ -n "$server" ] || exit 0
echo "user $(stat -c %U "/proc/$server")"
echo "program $(program_of "$server")"
arguments=$(tr '\0' '\n' <"/proc/$server/cmdline" | sed 1d)
printf '%s\n' "$arguments" | sed -n 's/^./argument &/p'
# With skip-networking the server says 0.
{ my_print_defaults --mysqld || my_print_defaults mysqld server; } 2>/dev/null | sed -n 's/^--port=/port /p'

# Prints the file and those that it includes.
follow() (
  [ -f "$1" ] && [ "$2" -lt 10 ] || exit 0
  echo "option-file $1"
  tr -d '\r' <"$1" | sed -n 's/^[[:space:]]*!include/&/p' | while read -r word path; do
    if [ "$word" = '!include' ]; then follow "$path" $(($2 + 1)); continue; fi
    echo "option-folder ${path%/}"
    for file in "${path%/}"/*.cnf; do follow "$file" $(($2 + 1)); done
  done
)

only=$(printf '%s\n' "$arguments" | sed -n 's/^--defaults-file=//p')
usual=$(my_print_defaults --help 2>/dev/null | sed -n '/^Default options are read/ { n; p; }')
for file in ${only:-${usual:-/etc/my.cnf /etc/mysql/my.cnf}} $(printf '%s\n' "$arguments" | sed -n 's/^--defaults-extra-file=//p'); do
  [ -f "$file" ] || continue
  follow "$file" 0
  echo "top-file $file"
  echo "last-line $(tr -d '\r' <"$file" | grep -vE '^[[:space:]]*([#;]|$)' | tail -n 1)"
done
