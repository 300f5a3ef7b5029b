# SECONDS RESOURCE PORT
until_connected() {
  for second in $(seq "$1"); do
    case $(drbdadm cstate "$2") in Connected | Sync* | PausedSync*) return ;; esac
    [ "$second" = "$1" ] || sleep 1
  done
  echo "DRBD does not connect; see that TCP port $3 is open between the machines" >&2
  exit 1
}
