# UNIT ENDING PROGRAM USER FOLDER...: gives the server empty folders, as its present settings want them. The first is its datadir.
. ./lib-trust.sh
unit=$1 ending=$2 program=$3 user=$4; shift 4
systemctl stop "$unit"
umask 022
for folder; do
  ! mountpoint -q "$folder" || { echo "a file system is mounted on $folder, so its files cannot be moved aside" >&2; exit 1; }
  [ -z "$(ls -A "$folder" 2>/dev/null)" ] || [ "$(stat -c %U "$folder")" = "$user" ] ||
    { echo "$folder has files, and does not belong to $user; move them away" >&2; exit 1; }
  put_folder "$folder" 755 root root
  rename "$folder" '' "$ending"
  put_folder "$folder" 750 "$user" "$(id -gn "$user")"
done
if maker=$(command -v mariadb-install-db); then said=$(as_account "$user" "$maker" --datadir="$1" --skip-test-db 2>&1)
else said=$(as_account "$user" "$program" --initialize-insecure --user="$user" 2>&1)
fi || { printf '%s\n' "$said" | grep -i error >&2; exit 1; }
sync
systemctl start "$unit" || { journalctl -q -o cat -n 5 -u "$unit" >&2; exit 1; }
