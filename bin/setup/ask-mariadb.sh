# Prints facts about the running server as KEY VALUE: its user, program and arguments, and its option files in their order.
. ./lib-mariadb.sh
[ -n "$server" ] || exit 0
[ ! -d "/proc/$server/cwd/mysql" ] || refuse_pipes "$server"
say user "$account"
say program "$(program_of "$server")"
arguments=$(tr '\0' '\n' <"/proc/$server/cmdline" | sed 1d)
printf '%s\n' "$arguments" | sed -n 's/^./argument &/p'
# With skip-networking the server says 0.
server_options 2>/dev/null | sed -n 's/^--port=/port /p'

# A process can rewrite its arguments, so a file among them counts only if the unit has it too.
of_unit=$(systemctl show --value -p ExecStart,Environment mariadb mysql mysqld 2>/dev/null | tr -s " \"'" '\n' | sed 's/^[A-Z_]*=//')
only='' extra=''
set -f
for word in $(printf '%s\n' "$arguments" | grep -E '^--defaults-(extra-)?file='); do
  printf '%s\n' "$of_unit" | grep -qxF -- "$word" || { say stray "$word"; continue; }
  case $word in --defaults-file=*) only=${word#*=} ;; *) extra=${word#*=} ;; esac
done
set +f
for file in ${only:-$(usual_files)} $extra; do
  [ -f "$file" ] || continue
  follow "$file" 0 root
  say top-file "$file"
  # Root writes into the folder that this line names.
  last=''
  ! roots_alone "$file" || last=$(read_file "$file" | tr -d '\r' | grep -vE '^[[:space:]]*([#;]|$)' | tail -n 1)
  say last-line "$last"
done
