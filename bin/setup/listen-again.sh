# RESOURCE: gives the running resource the peer that its file names. drbdadm prints the secret with the commands that it has run.
planned=$(drbdadm --dry-run adjust "$1")
if printf '%s\n' "$planned" | grep -qE '^[^ ]*drbdsetup[^ ]* (attach|detach|del-minor|down) '; then
  echo "the file of $1 names another disk or device for this host than it uses; correct the file, until \"drbdadm --dry-run adjust $1\" shows no attach or detach" >&2
  exit 1
fi
said=$(drbdadm adjust "$1" 2>&1) || { printf '%s\n' "$said" | sed 's/\(shared-secret[= ]\)[^ ]*/\1***/' >&2; exit 1; }
