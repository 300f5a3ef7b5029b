# ENDING FOLDER...: fails if an original folder is in use, under either of its names.
. ./lib-users.sh

refuse() { is_elsewhere "$1" || blame "$1" "still uses $folder; stop it, or name its unit with --service"; }

ending=$1; shift
for folder; do for path in "$folder" "$folder$ending"; do find_users; done; done
