# Prints the installed packages and the running services. The fields are separated by tabs:
#   package NAME VERSION SOURCE SECTION PRIORITY NEEDS RECOMMENDS PROVIDES
#   file NAME PATH     only settings, units, and the folders in /var that may have data
#   manual NAME        an administrator has asked for it
#   active UNIT
wanted='/(etc/.+|var/(lib|spool)/[^/]+|(usr/)?lib/systemd/system/[^/]+\.(service|timer))$'
if [ -d /var/lib/dpkg/info ] && { [ -e /usr/bin/apt-get ] || [ ! -e /usr/bin/dnf ]; }; then
  dpkg-query -W -f '${db:Status-Status}\t${Package}\t${Version}\t${source:Package}\t${Section}\t${Essential} ${Priority}\t${Pre-Depends},${Depends}\t${Recommends}\t${Provides}\n' |
    sed -n 's/^installed/package/p'
  find /var/lib/dpkg/info -name '*.list' -exec grep -HE "^$wanted" {} + | sed -E 's,^[^:]*/([^:/]+)(:[^:/]+)?\.list:,file\t\1\t,'
  apt-mark showmanual | sed 's/^/manual\t/'
elif command -v rpm >/dev/null; then
  rpm -qa --qf 'package\t%{NAME}\t%{VERSION}-%{RELEASE}\t%{SOURCERPM}\t\t\t[%{REQUIRENAME},]\t[%{RECOMMENDNAME},]\t[%{PROVIDENAME},]\n'
  rpm -qa --qf '[file\t%{=NAME}\t%{FILENAMES}\n]' | grep -E "[[:space:]]$wanted" || :
  dnf -qC repoquery --userinstalled --qf 'manual\t%{name}\n' 2>/dev/null | sed 's/\\t/\t/' || :
fi
systemctl list-units --type=service --state=running --plain --no-legend 2>/dev/null | awk '{ print "active\t" $1 }'
