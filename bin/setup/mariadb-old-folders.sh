# The undo of mariadb-new-folders: UNIT ENDING FOLDER...
. ./lib-trust.sh
unit=$1 ending=$2; shift 2
for folder; do
  [ -d "$folder$ending" ] || continue
  systemctl stop "$unit"
  remove "$folder"
  rename "$folder" "$ending" ''
done
