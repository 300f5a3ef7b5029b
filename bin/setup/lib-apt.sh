# The one way to call apt-get. On Ubuntu, needrestart would restart each service that has an outdated library.
apt_get() { DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -q -y -o DPkg::Lock::Timeout=120 -o DPkg::Options::=--force-confdef -o DPkg::Options::=--force-confold "$@" </dev/null; }

scraps='' pins=''
# FILE: it is removed when this script ends.
scrap() { scraps="$scraps $1"; trap 'rm -rf $scraps' EXIT; }

# NAME=VERSION...: apt prefers these versions, if it finds them. A priority below 1000 downgrades nothing.
pin() {
  pins=$(mktemp); scrap "$pins"
  { cat /etc/apt/preferences 2>/dev/null || :; printf '%s\n' "$@" | awk -F= '{ print "\nPackage: " $1 "\nPin: version " $2 "\nPin-Priority: 999" }'; } >"$pins"
}

# Packages start and restart no service while this script runs, also if a crash leaves the file.
start_no_service() {
  [ ! -e /usr/sbin/policy-rc.d ] || return 0
  scrap /usr/sbin/policy-rc.d
  printf '#!/bin/sh\n! grep -qs start_no_service /proc/%s/cmdline || exit 101\n' $$ | install /dev/stdin /usr/sbin/policy-rc.d
}
