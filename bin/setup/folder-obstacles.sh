# FOLDER...: prints the reasons why one of the folders cannot be renamed, or is not what it seems.
. ./lib-mounts.sh
for path; do
  real=$(realpath -m "$path")
  [ "$real" = "$path" ] || { echo "$path leads to $real by a symbolic link; name the real folder with --mount, or remove the link"; exit; }
  [ ! -e "$path" ] || [ -d "$path" ] || { echo "$path is not a folder"; exit; }
  findmnt -rno TARGET | awk -v path="$path" 'index($0 "/", path "/") == 1 {
    print "a file system is mounted on " $0 ", so " path " cannot be moved aside; name a folder below that mount point with --mount"; exit }'
  [ ! -d "$path" ] || mounts_of "$path" /proc/self/mountinfo | while read -r _ target; do
    echo "a part of $path is also mounted on $target, where it would stay the original; unmount it"
  done
  awk -v path="$path" 'index($1 "/", path "/") == 1 { print "/etc/fstab mounts " $1 " on " $2 "; remove that line" }
    $1 !~ /^#/ && index($2 "/", path "/") == 1 {
    print "/etc/fstab mounts a file system on " $2 "; remove that line, or name another folder with --mount"; exit }' /etc/fstab 2>/dev/null || :
done
