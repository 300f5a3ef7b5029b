# UNIT UUID USER FOLDER...: stops the server, which keeps the files that it has. The first folder is its datadir.
# A clone has the server_uuid of the other host, with which MySQL does not replicate. It makes a new one if the file is missing.
. ./lib-trust.sh
unit=$1 uuid=$2 user=$3; shift 3
systemctl stop "$unit"
for folder; do put_folder "$folder" 750 "$user" "$(id -gn "$user")"; done
[ -z "$uuid" ] || ! read_as "$user" "$1/auto.cnf" | grep -qF -- "$uuid" || with_rights_of "$user" rm -f "$1/auto.cnf"
