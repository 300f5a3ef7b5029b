/** The system of the virtual machines: a minimal Debian with the packages of one recipe. `TANDEM_SUITE=bookworm` selects Debian 12. */
import { createHash } from 'node:crypto'
import { debianTree } from '../../scripts/debSystem.mjs'
import { forMachines } from '../machines/forMachines.ts'

export const suite: string = process.env['TANDEM_SUITE'] ?? 'trixie'

export const forRecipes = [...forMachines, 'mmdebstrap']

/** What an ordinary server has, and what apt would install with Tandem. */
const usualPackages = ['e2fsprogs', 'iputils-arping', 'iputils-ping', 'libatomic1', 'nftables', 'openssh-server']

/** Each power loss is followed by a boot, and these units would take half of its time. */
const slowUnits =
  `apt-daily.timer apt-daily-upgrade.timer e2scrub_reap.service getty.target modprobe@.service ldconfig.service
systemd-udev-trigger.service systemd-udev-load-credentials.service systemd-journal-catalog-update.service systemd-binfmt.service
systemd-random-seed.service systemd-logind.service systemd-sysusers.service systemd-hwdb-update.service dev-mqueue.mount
sys-fs-fuse-connections.mount sys-kernel-config.mount proc-sys-fs-binfmt_misc.automount`.replaceAll('\n', ' ')

/** The guests have the same files, so with these root can log in from each to the others. */
const trustEachOther = `ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
echo "n1,n2 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts`

/**
 * Debian's Node.js runs the last release and some services. The guests cannot reach the archive, so the packages are installed before they boot. The `cached` ones are only downloaded. The
 * folder is made once and reused.
 */
export const debianWith = (packages: readonly string[], cached: readonly string[] = []): string =>
  treeWith(suite, packages, cached)

export const debianOf = (release: string, packages: readonly string[]): string => treeWith(release, packages, [])

const ofNext = '-q -o Dir::Etc::SourceList=/etc/apt/next.list -o Dir::State::Lists=/var/lib/apt/next'

/** Debian 12, with all that the upgrade to Debian 13 needs in its cache. */
export const debianBeforeUpgrade = (packages: readonly string[]): string =>
  treeWith(
    'bookworm',
    packages,
    [],
    `mkdir -p /var/lib/apt/next/partial; sed s/bookworm/trixie/ /etc/apt/sources.list >/etc/apt/next.list
    apt-get ${ofNext} update; apt-get ${ofNext} -y --download-only full-upgrade`,
  )

/** On such a host, this stands for the edit of sources.list and for `apt update`. */
export const useNextDebian =
  'mv /etc/apt/next.list /etc/apt/sources.list; rm -r /var/lib/apt/lists; mv /var/lib/apt/next /var/lib/apt/lists'

function treeWith(suite: string, packages: readonly string[], cached: readonly string[], more = ''): string {
  const all = [...usualPackages, ...packages].join(' ')
  const hash = createHash('sha256')
    .update(all + slowUnits + cached.join() + more)
    .digest('hex')
    .slice(0, 8)
  return debianTree(
    `tandem-recipe-${suite}-${hash}`,
    suite,
    `apt-get install -y -q --no-install-recommends nodejs ${all}
    apt-get install -y -q --download-only ${cached.join(' ')}
    ${more}
    : >/etc/resolv.conf; mkdir -p /var/log/journal
    systemctl mask ${slowUnits}
    mkdir -p -m 700 /root/.ssh
    ${trustEachOther}`,
  )
}
