# NAME: prints what this host has of mysqlrole::NAME, as KEY VALUE. It needs no login to the server.
. ./lib-mariadb.sh
options=$(server_options 2>/dev/null) || options=
value() { printf '%s\n' "$options" | sed -n "s/^--$1=//p" | tail -n 1; }
echo "id $(value 'server[-_]id')"
data=$(value datadir)
for folder in ${data:-/var/lib/mysql /var/lib/mariadb}; do [ ! -d "$folder/mysql" ] || echo 'has files'; done
[ -z "$server" ] || echo 'has process'
[ -z "$is_logged_in" ] || echo 'has login'
if find /etc/mysql /etc/my.* -name '*tandem.cnf' 2>/dev/null | grep -q .; then echo 'has our settings'; fi
record=/var/lib/tandem/agents/mysqlrole-$1.json
[ ! -e "$record" ] || echo 'has record'
for word in rebuilding errant lacks; do ! grep -qs "\"$word\"" "$record" || echo "record $word"; done
