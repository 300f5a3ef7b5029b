# The undo of mariadb-new-folders: UNIT ENDING FOLDER...
unit=$1 ending=$2; shift 2
for folder; do
  [ -d "$folder$ending" ] || continue
  systemctl stop "$unit"
  rm -rf "$folder"
  mv -T "$folder$ending" "$folder"
done
