# MOUNT FOLDER...: prints `changer UID PLACE` for the way to the mount point, and `owner UID NAME PATH` for each folder that exists.
# `sticky PATH`: nobody can replace an entry of root in the mount point.
. ./lib-trust.sh
changers "$1" | sed 's/^/changer /'
# shellcheck disable=SC3065
[ ! -k "$1" ] || [ "$(stat -c %u -- "$1")" != 0 ] || say sticky "$1"
for path; do [ ! -d "$path" ] || say "owner $(stat -c '%u %U' -- "$path")" "$path"; done
