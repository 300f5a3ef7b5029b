# UNIT UUID USER FOLDER...: restarts the server on the files that it has. The first folder is its datadir.
# A clone has the server_uuid of the other host, with which MySQL does not replicate. It makes a new one if the file is missing.
unit=$1 uuid=$2 user=$3; shift 3
systemctl stop "$unit"
umask 022
for folder; do [ -e "$folder" ] || install -d -m 750 -o "$user" -g "$(id -gn "$user")" "$folder"; done
[ -z "$uuid" ] || ! grep -qsF "$uuid" "$1/auto.cnf" || rm "$1/auto.cnf"
systemctl start "$unit" || { journalctl -q -o cat -n 5 -u "$unit" >&2; exit 1; }
