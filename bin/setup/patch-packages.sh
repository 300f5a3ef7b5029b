# `apt` or `dnf`: installs all updates. It keeps changed settings, and removes no package.
. ./lib-apt.sh
if [ "$1" = dnf ]; then exec dnf -q --assumeyes upgrade </dev/null; fi
DEBIAN_FRONTEND=noninteractive dpkg --force-confdef --force-confold --configure -a </dev/null >/dev/null 2>&1 || :
said=$(apt_get --fix-broken --with-new-pkgs upgrade 2>&1) || { printf '%s\n' "$said" | grep --no-group-separator -A1 -E '^(E: |dpkg: )' | head -n 5 >&2; exit 1; }
