# Prints what the settings of HAProxy name, as ask-apache.sh does. `tree` is a file, or a folder of certificates.
. ./lib-trust.sh
# shellcheck disable=SC2016
for file in /etc/haproxy/haproxy.cfg /etc/haproxy/conf.d/*.cfg; do
  [ -e "$file" ] || continue
  (reach_file "$file") 2>/dev/null || say unread "$file"
  again=''
  ! roots_alone "$file" || again='p; s/^[a-z]* /ofRoot /'
  read_file "$file" 2>/dev/null | sed 's/#.*//' | tr -d "\"'" |
    grep -oE '(^|[[:space:]])(crt|crt-list|ca-file|crl-file|lua-load|ssl-dh-param-file|-f|errorfile[[:space:]]+[0-9]+)[[:space:]]+/[^[:space:]$]+' |
    sed -E 's,^[^/]*,tree ,; s,/+$,,' | sed "$again"
done
