# FOLDER...: prints the reasons why one of the folders cannot be renamed, or is not what it seems.
. ./lib-volumes.sh
for path; do
  real=$(realpath -m "$path")
  [ "$real" = "$path" ] || { echo "$path leads to $real by a symbolic link; name the real folder with --mount, or remove the link"; exit; }
  [ ! -e "$path" ] || [ -d "$path" ] || { echo "$path is not a folder"; exit; }
  own=''
  ! is_volume "$path" || ! roots_alone "${path%/*}/" || own=$path
  findmnt -rno TARGET | awk -v path="$path" -v own="$own" 'index($0 "/", path "/") == 1 && $0 != own {
    print "a file system is mounted on " $0 ", so " path " cannot be moved aside. Put its files into a plain folder: stop the service, end that mount for good, as in /etc/fstab, and type: " \
      "cp -a " $0 " " $0 ".new && umount " $0 " && mv -T " $0 ".new " $0; exit }'
  [ ! -d "$path" ] || mounts_of "$path" /proc/self/mountinfo | while read -r _ target; do
    [ "$target" = "$own" ] || echo "a part of $path is also mounted on $target, where it would stay the original; unmount it"
  done
  awk -v path="$path" -v own="$own" 'index($1 "/", path "/") == 1 { print "/etc/fstab mounts " $1 " on " $2 "; remove that line" }
    $1 !~ /^#/ && index($2 "/", path "/") == 1 && (own == "" || ($2 != own && $2 != own "/")) {
    print "/etc/fstab mounts a file system on " $2 "; remove that line"; exit }' /etc/fstab 2>/dev/null || :
done
