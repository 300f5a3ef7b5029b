/**
 * Two virtual machines that are as close to RHEL as Debian gets: real dnf, rpm, firewalld and systemd, bash as /bin/sh, no apt, and
 * the os-release of a RHEL 9. The packages of their repository are empty stand-ins with the names of RHEL; the programs are Debian's.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { debianTree, run } from './debSystem.mjs'

export const debianWithDnf = () =>
  debianTree(
    'tandem-dnf-bookworm-2',
    'bookworm',
    `apt-get install -y -q --no-install-recommends dnf rpm createrepo-c firewalld iptables libatomic1 openssh-server e2fsprogs iputils-ping
    mkdir -p /var/log/journal /etc/rpm /etc/yum.repos.d
    echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
    systemctl disable firewalld
    # The kernel of the machines has no nftables.
    for program in iptables ip6tables; do update-alternatives --set $program /usr/sbin/$program-legacy; done
    sed -i 's/^FirewallBackend=.*/FirewallBackend=iptables/; s/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf
    ln -sf bash /bin/sh; rm /usr/bin/apt-get /usr/bin/dpkg-query /usr/bin/deb-systemd-*`,
  )

const perlModules = [
  'Cwd',
  'Errno',
  'Exporter',
  'Fcntl',
  'IO::Handle',
  'IO::Socket::IP',
  'POSIX',
  'Socket',
  'constant',
  'feature',
  'strict',
  'warnings',
]

const standIn = (name, more = '', version = '1') =>
  `%package -n ${name}\nSummary: -\nVersion: ${version}\n${more}\n%description -n ${name}\n%files -n ${name}\n`

const spec = packages =>
  `Name: stand-ins\nVersion: 1\nRelease: 1\nSummary: -\nLicense: MIT\nBuildArch: noarch\n%description\n${packages.join('')}`

const httpd = version => `${standIn('httpd', '', version)}/usr/lib/systemd/system/httpd.service
%post -n httpd
systemctl daemon-reload
%install
mkdir -p %{buildroot}/usr/lib/systemd/system
printf '[Service]\\nExecStart=/usr/bin/python3 -m http.server 80\\n[Install]\\nWantedBy=multi-user.target\\n' >%{buildroot}/usr/lib/systemd/system/httpd.service
`

/** The repository `base` has Node.js 16, as RHEL 9 has. `newer` has Node.js 26. */
const repositories = libraries => ({
  base: spec([
    standIn('bash', `Provides: /bin/sh ${libraries.join(' ')}`),
    ...['systemd', 'findutils', 'tar', 'iproute', 'iputils', 'firewalld-filesystem'].map(name => standIn(name)),
    standIn('perl-interpreter', `Provides: ${perlModules.map(name => `perl(${name})`).join(' ')}`),
    standIn('nodejs', 'Epoch: 1', '16.20.2'),
    httpd('1'),
  ]),
  updates: spec([httpd('2')]),
  vendor: spec([standIn('reports')]),
  later: spec([standIn('reports', '', '2')]),
  newer: spec([standIn('nodejs', 'Epoch: 1', '26.0.0')]),
  old: spec([standIn('tandem', '', '0.4.0')]),
})

/** Gives the machines their repositories, the os-release, and a login of root from alpha to beta. */
export async function makeLikeRhel({ sh }, share, rpm) {
  // Those of the Node.js in the package.
  const libraries = run('rpm', ['-qpR', rpm]).match(/^(\S+\.so\S*|rtld\S*)$/gm) ?? []
  for (const [name, text] of Object.entries(repositories(libraries))) {
    writeFileSync(join(share, `${name}.spec`), text)
    const folders = ['--define', `_topdir ${join(share, 'build')}`, '--define', `_rpmdir ${join(share, name)}`]
    run('rpmbuild', ['-bb', '--quiet', ...folders, join(share, `${name}.spec`)])
    await sh('alpha', `createrepo_c -q --no-database /lab/share/${name}`)
  }
  const repository = (name, isOn) =>
    `[${name}]\nname=${name}\nbaseurl=file:///lab/share/${name}\ngpgcheck=0\nenabled=${isOn}\n`
  const prepare = (node, minor) =>
    sh(
      node,
      `set -e; rm /etc/os-release
      printf 'ID="rocky"\\nID_LIKE="rhel centos fedora"\\nVERSION_ID="9.${minor}"\\n' >/etc/os-release
      printf '${repository('base', 1)}' >/etc/yum.repos.d/base.repo; printf '${repository('newer', 0)}' >/etc/yum.repos.d/newer.repo
      printf '${repository('updates', 0)}' >/etc/yum.repos.d/updates.repo
      ${libraries.length > 0 ? '' : `cp /lab/host${process.execPath} /usr/bin/node`}
      rpm -i /lab/share/base/noarch/{bash,systemd,iproute}-1-1.noarch.rpm
      printf '127.0.0.1 localhost\\n10.77.0.1 alpha\\n10.77.0.2 beta\\n' >/etc/hosts; mkdir -pm 700 /root/.ssh`,
    )
  await Promise.all([prepare('alpha', 5), prepare('beta', 6)])
  await sh(
    'alpha',
    `ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cp /root/.ssh/id_ed25519.pub /lab/share/key
    echo "beta $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts`,
  )
  // A small RHEL has no Perl before Tandem is installed. Only the probes of `tandem setup` use this module.
  await sh('beta', 'cp /lab/share/key /root/.ssh/authorized_keys; find /usr -path "*/IO/Socket/IP.pm" -delete')
}
