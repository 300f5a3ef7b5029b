# ENDING FOLDER...: fails if an original folder is in use, under either of its names.
. ./lib-users.sh

# A container may have another folder of the same name.
is_elsewhere() {
  pid=${1#/proc/}; process=/proc/${pid%%/*}
  [ "$1" != "$process/mountinfo" ] && [ "$(readlink "$process/ns/mnt")" != "$(readlink /proc/self/ns/mnt)" ] &&
    [ -d "$process/root$path" ] && [ "$(stat -Lc %d:%i "$process/root$path")" != "$(stat -Lc %d:%i "$path")" ]
}
refuse() { is_elsewhere "$1" || blame "$1" "still uses $folder; stop it, or name its unit with --service"; }

ending=$1; shift
for folder; do for path in "$folder" "$folder$ending"; do find_users; done; done
