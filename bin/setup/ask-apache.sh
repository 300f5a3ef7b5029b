# Prints what the settings of Apache name, as KEY PATH: `named` for a file that it reads, `folder` for one that it needs, `site` for one
# that it serves, `name` for the names of a site. `ofRoot` repeats the paths from files that root alone can change. `unread` is a file of settings that root does not read.
. ./lib-trust.sh
command -v apache2ctl >/dev/null || command -v httpd >/dev/null || exit 0
control=$(roots_program apache2ctl httpd)
# shellcheck disable=SC2016
"$control" -t -D DUMP_INCLUDES 2>/dev/null | sed -nE 's/^ *\([0-9*]+\) //p' | while read -r file; do
  (reach_file "$file") 2>/dev/null || say unread "$file"
  again=''
  ! roots_alone "$file" || again='p; s/^[a-z]* /ofRoot /'
  {
    say named "$file"
    read_file "$file" 2>/dev/null | sed -nE 's/^[[:space:]]+//; s/"//g
      s/^(SSL\w*(File|Path)|Auth\w*File|LoadFile|LoadModule[[:space:]]+\w+)[[:space:]]+(\/[^[:space:]$]+)[[:space:]]*$/named \3/Ip
      s/^(DocumentRoot|Alias[[:space:]]+[^[:space:]]+)[[:space:]]+(\/[^[:space:]$]*[^[:space:]$\/])\/*[[:space:]]*$/site \2/Ip
      s/^Server(Name|Alias)[[:space:]]+(https?:..)?([^:]+).*/name \3/Ip
      s/^(Error|Custom|Transfer)Log[[:space:]]+(\/[^[:space:]$]+)\/.*/folder \2/Ip'
  } | sed "$again"
done
