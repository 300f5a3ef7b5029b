/** Causes a split brain, and resolves it with the commands of the manual. */
import type { TypeOn } from '../docs/page.ts'
import { playSection } from '../docs/troubleshooting.ts'
import { group, mountPoint } from './files.ts'
import { type GuestName, guests, hasNine, other } from './lab.ts'
import { ensure, groupIn, type Pair, statusOf, tandem, until, untilWell } from './pair.ts'
import { startWatch } from './watch.ts'

/** Creates a split brain: both nodes are primary and write while they are disconnected. Returns when the group runs on one of them again. */
export async function splitBrain(pair: Pair): Promise<{ readonly holder: GuestName; readonly victim: GuestName }> {
  const { lab } = pair
  const cutOff = other(await untilWell(pair))
  const watch = startWatch(lab, ['primary', 'writable', 'mounted'])
  await lab.control('cut', cutOff)
  await until('the group on both nodes', 60_000, async () => {
    const both = await Promise.all(guests.map(guest => statusOf(pair, guest)))
    return both.every((status, nth) => groupIn(status)?.on[0] === guests[nth] && groupIn(status)?.state === 'alone')
  })
  await Promise.all(guests.map(guest => lab.sh(guest, `date >/mnt/shared/only-${guest} && sync`)))
  // The other scenarios rely on the watch, and only here can it show that it is not blind.
  await until('two primaries, two writers and two mounts in the watch', 30_000, async () =>
    ['primary', 'writable', 'mounted'].every(what => watch.violations().some(text => text.startsWith(what))),
  ).finally(watch.stop)
  console.log(`  as it must, the watch has found: ${watch.violations()[0]}`)
  await lab.control('heal', cutOff)
  await until('the split brain in the status of both nodes', 60_000, async () => {
    const both = await Promise.all(guests.map(guest => statusOf(pair, guest)))
    return both.every(status =>
      status?.problems.some(({ code, fix }) => code === 'SPLIT-BRAIN' && fix?.includes('--discard-my-data r0')),
    )
  })
  const holder = await until('the group on one node', 60_000, async () => {
    const on = groupIn(await statusOf(pair, 'n1'))?.on ?? []
    return on.length === 1 && (on[0] as GuestName)
  })
  const words = await Promise.all(guests.map(guest => lab.sh(guest, 'drbdadm cstate r0 | uniq')))
  // With DRBD 9, one node can drop the connection before the other has seen the split brain.
  const apart = (await hasNine(lab)) ? /^(Connecting,)?StandAlone(,StandAlone)?$/ : /^StandAlone,StandAlone$/
  ensure(apart.test(words.toSorted().join()), `DRBD is ${words.join(' and ')}`)
  return { holder, victim: other(holder) }
}

/** The guests have shorter names than the hosts of the page, so this advice breaks at other words. */
const withWholeFix = (text: string): string =>
  text.replace(/fix: to keep the data.*?adjust\s+r0/s, fix => fix.replace(/\s+/g, ' '))

/** Two split brains: first the waiting node loses its changes, then the active one. */
export async function resolveByManual(pair: Pair): Promise<void> {
  const { lab, root } = pair
  /** On the page, the node that runs the group after the split brain. */
  let alpha: GuestName
  const typeOn: TypeOn = async (host, command) => {
    const line = `PATH=${root}/bin:$PATH; exec 2>&1; ${command.replace(/\bweb\b/, group).replace('/srv/data', mountPoint)}`
    const { code, stdout } = await lab.exec(host === 'alpha' ? alpha : other(alpha), ['sh', '-c', line], {
      timeout: 120_000,
    })
    const named = stdout.replace(/\bn[12]\b/g, guest => (guest === alpha ? 'alpha' : 'beta'))
    return { code, output: withWholeFix(named.replaceAll(group, 'web').replaceAll(mountPoint, '/srv/data')) }
  }

  async function split(): Promise<void> {
    await lab.sh(await untilWell(pair), `rm -f ${mountPoint}/only-* && sync`)
    alpha = (await splitBrain(pair)).holder
  }

  /** Looks at the disk of the loser, where the changes must have been replaced. */
  async function ensureKept(winner: GuestName): Promise<void> {
    if ((await untilWell(pair)) === winner) await tandem(pair, other(winner), 'takeover')
    await untilWell(pair)
    const files = await lab.sh(other(winner), `cd ${mountPoint} && ls only-*`)
    ensure(files === `only-${winner}`, `${winner} should have won, but the disk has ${files}`)
  }

  await playSection(
    'Split brain of DRBD',
    typeOn,
    async page => {
      const play = async (...starts: string[]): Promise<void> => {
        for (const start of starts) await page.play(start)
      }
      await split()
      await page.until('beta# tandem status', 6)
      await page.until('beta# drbdadm role')
      await play('beta# blockdev', 'beta# mount', 'beta# find', 'alpha# find', 'beta# tar', 'beta# umount')
      await lab.sh(other(alpha), `tar -tf /var/tmp/r0.tar ./only-${other(alpha)}`)
      for (const host of ['alpha', 'beta'])
        await page.play(`${host}# drbdadm disconnect`, (await hasNine(lab)) ? 0 : 10)
      await play('beta# drbdadm connect', 'alpha# drbdadm adjust')
      await ensureKept(alpha)

      await split()
      await play('alpha# tandem stop', 'alpha# drbdadm connect', 'beta# drbdadm adjust')
      await page.until('alpha# drbdadm dstate')
      await play('alpha# tandem start')
      await ensureKept(other(alpha))
    },
    { adapt: withWholeFix },
  )
}
