# ENDING PATH...: takes a tar archive in base64 as input. What is there stays, with the ending.
ending=$1; shift
umask 022
for path; do if [ -e "$path" ] || [ -L "$path" ]; then mv -T "$path" "$path$ending"; fi; done
base64 -d | tar --acls -xzpPf -
# Debian keeps a password of each database server in this file.
for path; do [ ! -e "$path$ending/debian.cnf" ] || cp -p "$path$ending/debian.cnf" "$path/"; done
sync
systemctl daemon-reload
# The folders below /run.
for path; do case $path in /etc/tmpfiles.d/*) systemd-tmpfiles --create "$path" ;; esac; done
