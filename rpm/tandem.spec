# Built by "npm run rpm" (scripts/rpm.mjs). That script defines the macros whose names begin with tandem_, and prepares the sources:
# the tree of files and their lists, from the lists in debian/, and the scripts of the Debian package, with systemctl for its helper.

# Pack the files as they are, and with the same dependencies on every build machine.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global __provides_exclude_from ^/usr/lib/tandem/bin/modules/
%global __requires_exclude_from ^/usr/(share|lib/tandem/(bin|dist|told))

Name:           tandem
Version:        %{tandem_version}
Release:        1
Summary:        Cluster manager, successor of Heartbeat with haresources
License:        %{tandem_license}
Group:          System Environment/Daemons
Packager:       %{tandem_packager}
AutoProv:       no
%if ! %{tandem_has_node}
BuildArch:      noarch
# Without the epoch, the Node.js 16 of RHEL 9 would count as newer.
Requires:       nodejs >= 1:%{tandem_oldest_node}
%endif
Requires:       findutils
Requires:       firewalld-filesystem
Requires:       iproute
Requires:       perl-interpreter
# Debian has these in perl-base. RHEL has a package for almost each.
Requires:       perl(Cwd) perl(Errno) perl(Exporter) perl(Fcntl) perl(IO::Handle) perl(IO::Socket::IP) perl(POSIX) perl(Socket)
Requires:       perl(constant) perl(feature) perl(strict) perl(warnings)
Requires:       systemd
Requires:       tar
Recommends:     iputils
Recommends:     nftables
Recommends:     openssh-clients
Suggests:       curl
Suggests:       fence-agents-all
Suggests:       ipmitool
Suggests:       openssh-server
Suggests:       resource-agents
Suggests:       rsync
Suggests:       tandem-heartbeat-commands

%description
%{tandem_description}

%package heartbeat-commands
Summary:        Commands hb_takeover, hb_standby and cl_status for Tandem
Group:          System Environment/Daemons
BuildArch:      noarch
Requires:       tandem
Conflicts:      heartbeat

%description heartbeat-commands
%{tandem_commands_description}

%install
mkdir -p %{buildroot}
cp -a %{_sourcedir}/tandem/. %{_sourcedir}/tandem-heartbeat-commands/. %{buildroot}

%pre
[ "$1" -gt 1 ] || exit 0
set -- upgrade "$(rpm --query --queryformat '%%{VERSION}' tandem 2>/dev/null)"
%include %{_sourcedir}/preinst

# No script reloads firewalld: that drops the rules that are not permanent, and the heartbeats may depend on one.
%post
first=$(($1 == 1))
set -- configure
%include %{_sourcedir}/postinst
if [ "$first" = 1 ] && systemctl -q is-active firewalld.service 2>/dev/null; then
  echo "tandem: to let the heartbeats through the firewall, type:  firewall-cmd --permanent --add-service=tandem && firewall-cmd --reload"
fi

%preun
[ "$1" = 0 ] || exit 0
set -- remove
%include %{_sourcedir}/prerm
# What the purge of the Debian package does to the units. No later step could do it here.
systemctl -q --no-reload disable tandemd.service tandem-page.socket tandem-witness@.service 2>/dev/null || true
# firewalld rejects a configuration that names a service which does not exist.
kept=/etc/firewalld/services/tandem.xml
if [ ! -e $kept ] && grep -qsE "<(service name|include service)=[\"']tandem[\"']" /etc/firewalld/*/*.xml; then
  install -D -m 644 /usr/lib/firewalld/services/tandem.xml $kept || true
  echo "tandem: firewalld still uses the service tandem, so it is kept as $kept"
fi

# As after a removal of the Debian package, the configuration and the state stay.
%postun
[ "$1" = 0 ] || exit 0
rm -f /run/systemd/system/tandemd.service.d/50-resources.conf*
rmdir /run/systemd/system/tandemd.service.d /etc/ha.d/resource.d /etc/ha.d 2>/dev/null
if [ -d /run/systemd/system ]; then systemctl daemon-reload >/dev/null 2>&1; fi
kept=
for folder in /etc/ha.d /var/lib/tandem /var/lib/tandem-witness; do
  if [ -d $folder ]; then kept="$kept $folder"; fi
done
[ -z "$kept" ] || echo "tandem: these folders are not deleted, because they have your configuration or the state of this node:$kept"

%files -f %{_sourcedir}/tandem.files

%files heartbeat-commands -f %{_sourcedir}/tandem-heartbeat-commands.files

%changelog
* %{tandem_date} %{tandem_packager} - %{version}-%{release}
- See /usr/share/doc/tandem/CHANGES.md.
