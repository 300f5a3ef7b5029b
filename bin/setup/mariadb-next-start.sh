# Prints the settings with which the server would start now, as the program itself reads its files and its arguments.
. ./lib-mariadb.sh
program=$(program_of "$server")
[ "$account" != root ] || program=$(roots_program "$program")
# Some versions would make the index of the binary log.
{ tr '\0' '\n' <"/proc/$server/cmdline" | sed '1d; /^$/d'; printf '%s\n' --verbose --help "--log-bin-index=$(mktemp -u)"; } |
  as_account "$account" xargs -d '\n' "$program"
