# MOUNT UNIT... A disabled unit is still started by other units, sockets, timers and people. Unlike a mask, this guard need not be
# lifted for Tandem to start the unit, so it leaves no gap. It is not in /etc/systemd/system, because the drop-ins there count as
# settings, and are replaced by those of the other machine.
mount=$1; shift
umask 022
units=$(systemctl show --value -p Id,ConsistsOf -- "$@")
for unit in $units; do
  mkdir -p "/etc/systemd/system.control/$unit.d"
  printf '%s\n' '# Until "tandem setup" is finished or undone.' '[Unit]' "AssertPathIsMountPoint=$mount" \
    >"/etc/systemd/system.control/$unit.d/tandem-setup.conf"
done
sync
systemctl daemon-reload
