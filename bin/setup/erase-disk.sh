# DEVICE: erases the signatures of its partitions, and its own.
for part in $(lsblk -nrpo NAME "$1" | tac); do wipefs --quiet --all "$part"; done
[ -z "$(wipefs --no-act --noheadings "$1")" ] || { echo "wipefs has left a signature on $1" >&2; exit 1; }
