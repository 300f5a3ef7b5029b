# The undo of guard-units.
for file in /etc/systemd/system.control/*.d/tandem-setup.conf; do
  [ ! -e "$file" ] || { rm "$file"; rmdir --ignore-fail-on-non-empty "${file%/*}" /etc/systemd/system.control; }
done
sync
systemctl daemon-reload
