# Prints what the settings of nginx name, as ask-apache.sh does.
. ./lib-trust.sh
command -v nginx >/dev/null || exit 0
control=$(roots_program nginx)
# shellcheck disable=SC2016,SC2020
"$control" -T 2>/dev/null | sed -n 's,^# configuration file \(/.*\):$,\1,p' | while read -r file; do
  (reach_file "$file") 2>/dev/null || say unread "$file"
  again=''
  ! roots_alone "$file" || again='p; s/^[a-z]* /ofRoot /'
  {
    say named "$file"
    read_file "$file" 2>/dev/null | sed 's/#.*//' | tr '\n\r;{}' '  \n\n\n' | tr -d "\"'" | sed -nE 's/^[[:space:]]+//
      s/^(\w*ssl_\w*(certificate|key|file|dhparam|crl)|auth_basic_user_file|load_module)[[:space:]]+(\/[^[:space:]$]+)[[:space:]]*$/named \3/p
      s/^(root|alias)[[:space:]]+(\/[^[:space:]$]*[^[:space:]$\/])\/*[[:space:]]*$/site \2/p
      s/^server_name[[:space:]]+/name /p
      s/^(error|access)_log[[:space:]]+(\/[^[:space:]$]+)\/.*/folder \2/p'
  } | sed "$again"
done
