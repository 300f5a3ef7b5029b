# ENDING FOLDER...: fails if an original folder is in use, under either of its names.
. ./lib-users.sh

# A process that has ended no longer shows whether it was in a container. Its mountinfo can be opened without any right to trace it.
has_ended() { pid=${1#/proc/}; ! (: <"/proc/${pid%%/*}/mountinfo") 2>/dev/null; }
refuse() { is_elsewhere "$1" || has_ended "$1" || blame "$1" "still uses $folder; stop it, or name its unit with --service"; }

ending=$1; shift
for folder; do for path in "$folder" "$folder$ending"; do find_users; done; done
