# UNIT: restarts the database server of a node that runs no group. While tandemd is stopped, no commit waits for this replica.
# systemd does the work, so that tandemd comes back even if the login is lost.
while systemctl -q is-active tandem-close; do sleep 1; done
# shellcheck disable=SC2016
systemd-run --quiet --wait --collect --unit=tandem-close sh -c \
  'trap "systemctl start tandemd" EXIT; systemctl stop tandemd && { systemctl reset-failed "$0"; systemctl restart "$0"; }' "$1" ||
  { journalctl -q -o cat -n 5 -u "$1" >&2; exit 1; }
