# PATH...: prints something if another account than root can change one of these files, or a file in one of these folders.
. ./lib-trust.sh
for path; do
  changers "$path"
  [ ! -e "$path" ] || find "$path" ! -type l \( ! -user root -o -perm -o+w -o -perm -g+w ! -gid 0 ! -gid 50 \) -printf 'open\n' -quit
done
