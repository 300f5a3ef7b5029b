# MOUNT FOLDER...: prints `changer UID PLACE` for the way to the mount point, and `owner UID NAME PATH` for each folder that exists.
. ./lib-trust.sh
changers "$1" | sed 's/^/changer /'
for path; do [ ! -d "$path" ] || say "owner $(stat -c '%u %U' -- "$path")" "$path"; done
