/** The system of the virtual machines: a minimal Debian with the packages of one recipe. `TANDEM_SUITE=bookworm` selects Debian 12. */
import { createHash } from 'node:crypto'
import { debianTree } from '../../scripts/debSystem.mjs'
import { forMachines } from '../machines/forMachines.ts'

export const suite: string = process.env['TANDEM_SUITE'] ?? 'trixie'

export const forRecipes = [...forMachines, 'mmdebstrap']

/** What an ordinary server has, and what apt would install with Tandem. */
const usualPackages = ['e2fsprogs', 'iputils-arping', 'iputils-ping', 'nftables', 'openssh-server']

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
 * The guests cannot reach the archive, so the packages are installed before they boot. The `cached` ones are only downloaded. The
 * folder is made once and reused.
 */
export function debianWith(packages: readonly string[], cached: readonly string[] = []): string {
  const all = [...usualPackages, ...packages].join(' ')
  const hash = createHash('sha256')
    .update(all + slowUnits + cached.join())
    .digest('hex')
    .slice(0, 8)
  return debianTree(
    `tandem-recipe-${suite}-${hash}`,
    suite,
    `apt-get install -y -q --no-install-recommends nodejs ${all}
    apt-get install -y -q --download-only ${cached.join(' ')}
    : >/etc/resolv.conf; mkdir -p /var/log/journal
    systemctl mask ${slowUnits}
    mkdir -p -m 700 /root/.ssh
    ${trustEachOther}`,
  )
}
