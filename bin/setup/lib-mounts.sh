# For a folder and files like /proc/PID/mountinfo, prints FILE TARGET of each mount that shows its data.
mounts_of() {
  shown=$1; shift
  findmnt -rno MAJ:MIN,FSROOT,TARGET -T "$shown" | tail -n 1 | { read -r device root target
    grep -sH " $device " "$@" | awk -v device="$device" -v within="${root%/}${shown#"${target%/}"}/" '
      $3 == device && index($4 "/", within) == 1 { sub(/:[0-9]+$/, "", $1); print $1, $5 }'; }
}
