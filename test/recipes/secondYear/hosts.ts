/** What happens to the containers of a pair in the course of years. */
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { until } from '../../hosts/shell.ts'
import type { Host } from '../containers.ts'
import { network, type Site } from '../lived/site.ts'
import { patienceMs } from '../site.ts'

const withGamma = `${network}
grep -qx '10.77.0.3 gamma' /etc/hosts || echo '10.77.0.3 gamma' >>/etc/hosts`

export async function addWitness({ containers }: Site): Promise<void> {
  const trust = `echo "gamma $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >>/root/.ssh/known_hosts`
  await Promise.all((['n1', 'n2', 'n3'] as const).map(host => containers!.sh(host, `set -e; ${withGamma}\n${trust}`)))
}

export async function boot({ containers }: Site, host: Host): Promise<void> {
  await containers!.boot(host)
  await containers!.sh(host, withGamma)
}

export async function reboot(site: Site, host: Host): Promise<void> {
  const containers = site.containers!
  await containers.sh(host, 'systemctl --no-block poweroff').catch(() => undefined) // it may end that shell
  await until(`the shutdown of ${host}`, patienceMs, () => containers.isOff(host))
  await containers.crash(host)
  await boot(site, host)
}

/** An empty machine takes the place of this host. It has a new key for ssh, and gives its next accounts other ids. */
export async function reinstall({ containers }: Site, host: Host, tree: string): Promise<void> {
  const { sh } = containers!
  const others = (['n1', 'n2'] as const).filter(one => one !== host)
  const key = await sh(others[0]!, 'cat /root/.ssh/id_ed25519.pub')
  await containers!.reinstall(host, tree)
  await sh(
    host,
    `set -e; ${withGamma}
    rm /etc/ssh/ssh_host_* /root/.ssh/*; ssh-keygen -A; systemctl restart ssh; echo '${key}' >/root/.ssh/authorized_keys
    for name in one two three; do useradd --system $name; adduser --quiet --system --group early-$name; done`,
  )
}

/** Tandem notices only a backup that is older than 10 s. */
const backupAgeMs = 20_000

/** Makes a backup of a host while that is off. Returns the function that puts it back. */
export async function snapshot(site: Site, host: Host): Promise<() => Promise<void>> {
  const containers = site.containers!
  const files = containers.changesOf(host)
  await containers.crash(host)
  await execa('cp', ['-aT', files, `${files}.backup`])
  await boot(site, host)
  return async () => {
    await sleep(backupAgeMs)
    await containers.crash(host)
    await execa('sh', ['-ec', 'rm -r "$1"; mv "$1.backup" "$1"', 'sh', files])
    await boot(site, host)
  }
}
