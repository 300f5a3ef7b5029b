# OWN UNIT_FILE...: takes paths as input. Prints `file FILE` for each file of /etc/tmpfiles.d but OWN that has a line for one, and
# `made PATH` if such a file, a package or a unit makes it.
. ./lib-trust.sh
own=$1; shift
paths=$(cat)
for file in /etc/tmpfiles.d/*.conf /usr/lib/tmpfiles.d/*.conf; do
  [ "$file" != "$own" ] || continue
  found=$(read_file "$file" 2>/dev/null |
    awk '$1 ~ /^[dDvqQfFCL]/ { gsub(/"|\/$/, "", $2); sub(/^(\/var\/run|%t)\//, "/run/", $2); print $2 }' | grep -xF -- "$paths") || continue
  case $file in
    /etc/*) say file "$file" ;;
    *) { dpkg -S "$file" || dpkg -S "${file#/usr}" || rpm -qf "$file"; } >/dev/null 2>&1 || continue ;;
  esac
  printf '%s\n' "$found" | sed 's/^/made /'
done
for file; do read_file "$file" 2>/dev/null || :; done |
  sed -n 's/^RuntimeDirectory=/ /; T exec; s, \+, /run/,g; p; d; :exec s/^ExecStartPre=.*\(install\|mkdir\) //p' | tr ' ' '\n' |
  sed 's,^/var/run/,/run/,' | grep -xF -- "$paths" | sed 's/^/made /'
