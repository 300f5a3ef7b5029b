/** Runs inside the emulator: two containers with systemd become a pair at `deadtime 1`, and the active one gets a fault after the other. */
import assert from 'node:assert/strict'
import { symlinkSync, writeFileSync } from 'node:fs'
import { timesOf } from '../../src/tools/setup/times.ts'
import { holdersIn, service, unanswered, watchHolders, withTwoHolders } from '../hosts/holders.ts'
import { nowMs, until } from '../hosts/shell.ts'
import { type Host, openContainers } from '../recipes/containers.ts'

const hosts = ['n1', 'n2'] as const
const { keepaliveMs, warntimeMs, deadtimeMs } = timesOf.addresses
const files = {
  'ha.cf': `node n1 n2
keepalive ${keepaliveMs}ms
warntime ${warntimeMs}ms
deadtime ${deadtimeMs}ms
initdead 60
bcast eth0 eth1
ping 10.77.0.254
auto_failback off`,
  haresources: `n1 name=main ${service.ipv4}/24/eth0 ${service.ipv6}/64/eth0`,
  authkeys: `auth 1\n1 sha256 ${'5c'.repeat(32)}`,
}
for (const [name, text] of Object.entries(files)) writeFileSync(`/etc/ha.d/${name}`, `${text}\n`, { mode: 0o600 })

// It would take most of the boot.
symlinkSync('/dev/null', '/etc/systemd/system/systemd-hwdb-update.service')
const containers = await openContainers('/', undefined, {
  more: () => ['--capability=CAP_IPC_LOCK'],
  lastUnit: 'multi-user.target',
})
const holders = await watchHolders(containers.lan, { n1: '02:00:00:77:00:01', n2: '02:00:00:77:00:02' })
const signalAll = (host: Host, name: string) =>
  containers.sh(host, `kill -${name} $(systemctl show --value -p MainPID tandem-lease tandem-beat tandemd)`)

/** "All well" includes the rehearsal, so the probes work too. */
async function untilWellOn(active: Host): Promise<void> {
  await holders.untilOnly(active, undefined, 60_000)
  for (const host of hosts) {
    const status = async () => JSON.parse(await containers.sh(host, 'tandem status --json || true'))
    await until(`"all well" on ${host}`, 60_000, async () => (await status()).state === 'ok', 2_000)
    const { lease } = await status()
    assert.equal(lease.kind, 'exact')
    assert.ok(lease.lockedMiB > 0, `${host} has locked no memory`)
  }
}

async function takeOver(name: string, successor: Host, fault: () => Promise<unknown>): Promise<void> {
  const fromMs = nowMs()
  await fault()
  await holders.untilOnly(successor)
  const answered = (await holders.since(fromMs - 100)).filter(round => holdersIn(round).length > 0)
  const first = answered.findIndex(round => holdersIn(round).includes(successor))
  console.log(`${name}: no host answered for ${Math.round(answered[first]!.atMs - answered[first - 1]!.atMs)} ms`)
}

async function play(): Promise<void> {
  const beganMs = nowMs()
  console.log('both containers have booted')
  await Promise.all(hosts.map(host => containers.sh(host, 'systemctl start tandemd')))
  await untilWellOn('n1')
  console.log('all is well, with the exact lease and locked memory')

  const restartMs = nowMs()
  await containers.sh('n1', 'systemctl restart tandemd && systemctl restart tandem-beat')
  await untilWellOn('n1')
  assert.equal(unanswered(await holders.since(restartMs), 'n1'), 0, 'a restart of the units has cost answers')
  console.log('the units are restarted: no answer is lost')

  // systemd must not replace the frozen daemons, and no probe reaches their node. So only the lease protects.
  await containers.sh('n1', 'systemctl service-watchdogs no')
  await takeOver('all daemons are frozen', 'n2', () => signalAll('n1', 'STOP').then(() => containers.separate(true)))
  assert.ok(
    (await containers.sh('n1', 'ip address')).includes(service.ipv4),
    'the lifetime has ended it, not the exact lease',
  )
  await containers.separate(false)
  await signalAll('n1', 'CONT')
  await untilWellOn('n2')

  await takeOver('a planned move', 'n1', () => containers.sh('n1', 'tandem takeover'))
  await untilWellOn('n1')
  await takeOver('a power loss', 'n2', () => containers.crash('n1'))

  // Only these can show two holders, and a slow emulator might have none of them.
  const rounds = (await holders.since(beganMs)).filter(round => round.isAtOnce)
  console.log(`two holders in ${withTwoHolders(rounds).length} of ${rounds.length} rounds`)
}

try {
  await play()
} catch (error) {
  for (const host of hosts) console.log(await containers.sh(host, 'tandem status -v; journalctl -n 60').catch(String))
  throw error
} finally {
  await holders.close()
  await containers.close()
}
