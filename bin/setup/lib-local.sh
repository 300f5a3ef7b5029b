# Prints the mount points of the file systems that are the host's own, so none on DRBD or on a file server.
local_mounts() {
  df --local --output=source,fstype,target 2>/dev/null | awk '$1 !~ /^\/dev\/drbd/ && $2 ~ /^(ext[234]|xfs|btrfs|zfs|f2fs|tmpfs)$/ || $3 == "/" { sub(/^[^ ]+ +[^ ]+ +/, ""); if (!seen[$0]++) print }'
}

# EXPRESSION...: as find(1) on all of them, down to $depth if that is set. The numbers in the files of a container mean other accounts.
find_local() {
  local_mounts | while IFS= read -r top; do
    find "$top" ${depth:+-maxdepth "$depth"} -ignore_readdir_race -xdev -regextype egrep -regex '/var/lib/(docker|containerd|containers|machines|lx[cd]|incus)(/.*)?' -prune -o \( "$@" \) || exit
  done
}
