# UNIT ENDING USER FOLDER...: stops the server, and gives it empty folders.
. ./lib-trust.sh
unit=$1 ending=$2 user=$3; shift 3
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
