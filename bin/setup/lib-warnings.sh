# What an administrator may change after the setup, and what only a take-over would show.
: "${address:?}"
warn() { echo "tandem-warning: $*"; }
alarm() { echo "tandem-error: $*"; }

# FILE TEXT. A full /run is no failure of the service.
keep() { { mkdir -p "${1%/*}" && printf '%s\n' "$2" >"$1"; } 2>/dev/null || :; }

# NAME: prints what the function `look` has found. That starts many programs, and a slow host must not fail the check for it. So it
# runs only now and then, and rests for two minutes if it was cut off. Meanwhile, and if it fails, its last output stands.
remarks() {
  kept=/run/tandem-checks/$1.remarks
  last=$(cat "$kept" 2>/dev/null) || :
  IFS=. read -r now _ </proc/uptime
  read -r due 2>/dev/null <"$kept.due" || due=0
  if [ "$now" -ge "$due" ]; then
    keep "$kept.due" $((now + 120))
    # The mount point may have changed since the setup, and a second disk may have come.
    mounts=$(while read -r device folder _; do case $device in /dev/drbd*) printf '%b\n' "$folder" ;; esac; done </proc/self/mounts)
    devices=$(printf %s "$mounts" | xargs -rd '\n' stat -Lc ' %d ' 2>/dev/null) || :
    if found_now=$(look); then keep "$kept" "$found_now"; last=$found_now; fi
    IFS=. read -r end _ </proc/uptime
    keep "$kept.due" $((end + 15 + 5 * (end - now)))
  fi
  printf '%s\n' "$last"
}

is_on_disk() { case $devices in *" $(stat -Lc %d "$1") "*) ;; *) return 1 ;; esac; }

# PATH...: the data must be on the replicated disk. Names the first that is not.
on_disk() {
  for path; do
    if [ ! -e "$path" ] || is_on_disk "$path"; then continue; fi
    alarm "the data in $(realpath "$path") are not on the replicated disk, so a move or a take-over would lose them; move them to $(echo "${mounts:-that disk}" | head -n 1)"
    return
  done
}

# FILE: it must be on the replicated disk, or among the files that the nodes compare.
on_both() {
  case $1 in /etc/postgresql/* | /etc/mysql/* | *snakeoil* | *[!A-Za-z0-9_./+@-]*) return 0 ;; /*) ;; *) return 0 ;; esac
  if [ ! -f "$1" ] || is_on_disk "$1"; then return 0; fi
  real=$(realpath "$1")
  # shellcheck disable=SC2013
  for path in $(sed -n 's/^compare *=//p' /etc/ha.d/agents.ini | tr -d '!?'); do
    case $1/:$real/ in "$path"/* | *:"$path"/*) return 0 ;; esac
  done
  warn "the service needs $1, which the other node may lack; copy it, and add it to the key compare in agents.ini"
}

# FOLDER: prints the addresses of this host that haresources has in the line of the disk with that folder.
service_addresses() {
  line=$(sed -e :a -e '/\\$/ { N; s/\\\n/ /; ba }' -e 's/#.*//' /etc/ha.d/haresources 2>/dev/null | grep -F "::$(findmnt -no TARGET -T "$1" | tail -n 1)::") || return 0
  ip -o addr | awk '{ sub("/.*", "", $4); print $4 }' | while read -r one; do
    case "$line " in *[[:space:]:]"$one"[[:space:]/]*) echo "$one" ;; esac
  done
}

# PORT FOLDER: the server with its data in that folder must listen where its clients are, and in no network that nobody has chosen.
listens() {
  places=$(ss -Htln "sport = :$1" | awk '{ sub(/:[0-9]+$/, "", $4); gsub(/[][]/, "", $4); print $4 }')
  if printf '%s\n' "$places" | grep -qxF -e '*' -e 0.0.0.0 -e ::; then
    chosen=$(chosen_addresses 2>/dev/null) || return 0
    printf '%s\n' "$chosen" | tr -s ', ' '\n' | grep -qxF -e '*' -e 0.0.0.0 -e :: ||
      alarm "port $1 is open in each network, although the settings of the service had ${chosen:-none} before the setup; to close it, type: tandem close"
    return 0
  fi
  wanted=$(service_addresses "$2")
  wanted=${wanted:-$address}
  printf '%s\n' "$places" | grep -qxF -e "$wanted" ||
    alarm "the service does not listen on $(echo "$wanted" | head -n 1), so its clients cannot reach it; to add that address, type: tandem close"
}

# NAME VALUE NEEDED
durable() { [ "$2" = "$3" ] || alarm "the service runs with $1 = $2, so a crash can lose confirmed writes; set it to $3"; }
