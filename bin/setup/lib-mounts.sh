# For a folder and files like /proc/PID/mountinfo, prints FILE TARGET of each mount that shows its data.
mounts_of() {
  shown=$1; shift
  findmnt -rno MAJ:MIN,FSROOT,TARGET -T "$shown" | tail -n 1 | { read -r device root target
    grep -sH " $device " "$@" | awk -v device="$device" -v within="${root%/}${shown#"${target%/}"}/" '
      $3 == device && index($4 "/", within) == 1 { sub(/:[0-9]+$/, "", $1); print $1, $5 }'; }
}

in_fstab() { awk -v path="$1" '$1 !~ /^#/ && ($2 == path || $2 == path "/") { found = 1 } END { exit !found }' /etc/fstab 2>/dev/null; }

# FOLDER: whether it has just the disk that /etc/fstab mounts there. Such a disk can get another mount point.
is_volume() {
  in_fstab "$1" && planned=$(findmnt --fstab --evaluate -nvo SOURCE -M "$1") && [ -b "$planned" ] &&
    [ "$(findmnt -nvo SOURCE -M "$1" | xargs -r realpath -m)" = "$(realpath "$planned")" ]
}
