# ENDING 'USER...' LEFT-OUT, and PATH RIGHT of each path: takes the output of pack-settings as input. What is there stays, with the ending.
# A folder keeps what it has in the paths and names of LEFT-OUT.
# The right is `all` for a path that root has named. Any other replaces only what one of the accounts could; with `add`, it may also be new
# in a folder of root. Prints `kept PATH` for each path that is left as it is, although it differs, and `made NAME`
# for each new account or group.
. ./lib-archives.sh
. ./lib-owners.sh
ending=$1 users=$2 left_out=$3; shift 3
tar -C "$archives" -xf - --warning=no-timestamp

# PATH ARCHIVE, after `reach`.
is_equal() (
  mkdir "$2.d" && cd "$2.d" && tar -xf "$2" --warning=no-timestamp "$leaf" || exit
  if [ -L "$leaf" ]; then [ "$(readlink "$leaf")" = "$(readlink "$1")" ]
  else [ -f "$leaf" ] && [ "$(sha256sum <"$leaf")" = "$(read_file "$1" 2>/dev/null | sha256sum)" ]
  fi
)

# ARCHIVE: sees that this host knows each owner and each name in an ACL. tar would take the number of the other host for a missing one.
add_owners() {
  tar --acls -tvvf "$1" | awk '
    $1 == "a:" { count = split($2, entries, ","); for (at = 1; at <= count; at++) { sub(/^default:/, "", entries[at]); split(entries[at], part, ":")
      if (part[2] != "") print (part[1] == "user" ? "passwd" : "group"), part[2] } }
    $1 != "a:" { split($2, owner, "/"); print "passwd", owner[1]; print "group", owner[2] }' | sort -u | while read -r table name; do
    case $name in *[!0-9]*) ;; *) distrust "$name" 'has rights in an ACL of the settings, but is no account; remove that entry with setfacl' ;; esac
    getent "$table" -- "$name" >/dev/null || { number_of "$table" "$name" >/dev/null && say made "$name"; } || exit
  done
}

# FOLDER OWN, in the draft: copies a path of this host into the new folder. A link in that folder must not lead it out.
keep_own() {
  case $2 in "$1"/*) own=$2 ;; /* | '') return 0 ;; *) own=$1/$2 ;; esac
  into=$PWD${leaf#.}${own#"$1"}; into=${into%/*}
  is_there "$own" && [ "$(realpath -m -- "$into")" = "$into" ] || return 0
  mkdir -p "$into"; pack "$own" | tar -C "$into" --acls -xpf - --warning=no-timestamp
}

# PATH RIGHT ARCHIVE
place() (
  if [ "$2" != own ]; then reach "$1" make; elif ! reach "$1"; then say kept "$1"; exit; fi
  # shellcheck disable=SC2086
  [ "$2" = all ] || { [ "$2" = add ] && ! is_there "$leaf"; } || may_replace $users || { is_equal "$1" "$3" || say kept "$1"; exit; }
  add_owners "$3" || exit
  open_draft
  tar --acls -xpf "$3" --warning=no-timestamp "$leaf"
  ! is_folder "$leaf" || printf '%s\n' "$left_out" | while IFS= read -r own; do keep_own "$1" "$own"; done
  rename "$1" '' "$ending"
  publish "$leaf"
  relabel
)

nth=0 for_run=''
while [ $# -gt 0 ]; do
  nth=$((nth + 1))
  place "$1" "$2" "$archives/$nth.tar"
  case $1 in /etc/tmpfiles.d/*) for_run="$for_run $1" ;; esac
  shift 2
done
sync
systemctl daemon-reload
# Their other lines may name accounts that this machine lacks.
for path in $for_run; do systemd-tmpfiles --create "$path" || :; done
