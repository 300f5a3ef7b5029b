/** Scenarios: faults of disks and networks, with the expected reaction. At the end of each one, the cluster is healthy again. */
import { group, mountPoint } from './files.ts'
import { type GuestName, guests, other } from './lab.ts'
import { ensure, groupIn, type Pair, sleep, statusOf, tandem, until, untilWell } from './pair.ts'
import { followAdvice } from './replication.ts'
import { resolveByManual, splitBrain } from './splitBrain.ts'

export interface Scenario {
  readonly name: string
  /** The guests need these programs. Without them the scenario is skipped. */
  readonly programs?: readonly string[]
  run(pair: Pair): Promise<void>
}

const config = '/etc/drbd.d/r0.res'

/** Simulates a failed disk: it is detached and cannot be attached again. */
async function failDisk({ lab }: Pair, guest: GuestName): Promise<void> {
  await lab.sh(guest, `sed -i s/ubdb/nosuch/ ${config} && drbdadm detach --force r0`)
}
async function repairDisk({ lab }: Pair, guest: GuestName): Promise<void> {
  await lab.sh(guest, `sed -i s/nosuch/ubdb/ ${config} && drbdadm attach r0`)
}

export const diskScenarios: readonly Scenario[] = [
  {
    name: 'the disk of the active node fails: the group moves to the other node',
    async run(pair) {
      const active = await untilWell(pair)
      const begunMs = Date.now()
      await failDisk(pair, active)
      await until('the group is on the other node', 30_000, async () => {
        const now = groupIn(await statusOf(pair, other(active)))
        return now?.on[0] === other(active) && now.state === 'alone'
      })
      console.log(`  moved within ${((Date.now() - begunMs) / 1_000).toFixed(1)} s`)
      await repairDisk(pair, active)
      await tandem(pair, active, 'clear')
      await untilWell(pair)
    },
  },
  {
    name: 'both disks fail: the group stays, status reports it, and the group recovers after the repair',
    async run(pair) {
      const { lab } = pair
      const active = await untilWell(pair)
      const spare = other(active)
      await lab.sh(active, `date >${mountPoint}/before && sync`)
      await failDisk(pair, spare)
      await until('the failed disk of the other node in status', 20_000, async () => {
        const status = await statusOf(pair, active)
        return /would NOT start elsewhere \(r0 is Diskless on the other node\)/.test(groupIn(status)?.ifDies ?? '')
      })
      const { code, stderr } = await lab.exec(active, [`${pair.root}/bin/tandem`, 'standby'], { timeout: 60_000 })
      ensure(code === 4 && stderr.includes('r0 is Diskless on the other node'), `standby: ${code}, ${stderr}`)
      await lab.sh(active, 'drbdadm detach --force r0 || :')
      await until('the failure of both disks in status', 20_000, async () =>
        (await statusOf(pair, active))?.problems.some(({ text }) =>
          /the disk of r0 has failed on this node.*no (peer|other node) has/.test(text),
        ),
      )
      // Long enough for several checks and a move. Writes fail now, so the group may fail, but it must not move.
      for (const endMs = Date.now() + 15_000; Date.now() < endMs; await sleep(500)) {
        ensure((await roleOf(pair, spare)) === 'Secondary', `${spare} was promoted without a disk`)
        ensure(!(await mounted(pair, spare)), `the file system is mounted on ${spare}`)
      }
      // Attach the disk that failed last first: DRBD does not accept older data.
      await lab.sh(active, 'drbdadm attach r0')
      await repairDisk(pair, spare)
      for (const guest of guests) await tandem(pair, guest, `clear ${group}`)
      // The group has failed on its node, so it moves if the other copy is ready before the order to clear.
      const holder = await until('the group runs again', 60_000, async () => {
        const { on = [], state = '' } = groupIn(await statusOf(pair, active)) ?? {}
        return /^(running|alone)$/.test(state) && guests.find(guest => guest === on[0])
      })
      const waiting = other(holder)
      // If nothing was written between the two failures, DRBD 9 makes no resync, but may still count blocks as different.
      await followAdvice(pair, waiting, /drbdadm invalidate /, async () =>
        / disk:UpToDate .* out-of-sync:0\b/s.test(await lab.sh(waiting, 'drbdsetup events2 --now --statistics r0')),
      )
      await lab.sh(await untilWell(pair), `test -s ${mountPoint}/before`)
    },
  },
  {
    name: 'the copy of the other node is taken down: it counts as outdated at once, and the group never starts there',
    async run(pair) {
      const { lab } = pair
      const active = await untilWell(pair)
      const spare = other(active)
      await lab.sh(spare, 'drbdadm down r0')
      await until('the state Outdated in the meta data', 15_000, async () =>
        (await lab.sh(spare, 'drbdadm dstate r0')).startsWith('Outdated'),
      )
      await lab.sh(active, 'date >/mnt/shared/later && sync')
      await lab.control('crash', active)
      await until('the refused start on the other node', 30_000, async () => {
        const failed = groupIn(await statusOf(pair, spare))
        return (
          failed?.state === 'failed' && /r0 is Outdated on this node: the peer has newer data/.test(failed.why ?? '')
        )
      })
      ensure((await roleOf(pair, spare)) === 'Secondary', `${spare} was promoted`)
      await lab.control('start', active)
      await until('the group on its former node', 60_000, async () => {
        const again = groupIn(await statusOf(pair, active))
        return again?.on[0] === active && /running|alone/.test(again.state)
      })
      await tandem(pair, spare, 'clear')
      ensure((await untilWell(pair)) === active, `the group has left ${active}`)
      await lab.sh(active, 'test -s /mnt/shared/later')
    },
  },
  {
    name: 'a split brain: both nodes report it, neither is promoted, and the displayed commands resolve it',
    async run(pair) {
      const { lab } = pair
      const { holder, victim } = await splitBrain(pair)

      // While the group runs, orders are refused: they would stop it here and could not start it on the other node.
      for (const [guest, verb] of [
        [victim, 'takeover'],
        [holder, 'standby'],
      ] as const) {
        const { code, stderr } = await lab.exec(guest, [`${pair.root}/bin/tandem`, verb], { timeout: 120_000 })
        ensure(code === 4 && stderr.includes('r0 has a split brain'), `${verb} on ${guest}: ${code}, ${stderr}`)
      }
      const now = groupIn(await statusOf(pair, holder))
      ensure(now?.on[0] === holder, `the group has left ${holder}`)
      ensure(/would NOT start elsewhere \(r0 has a split brain\)/.test(now?.ifDies ?? ''), `${now?.ifDies}`)

      // After a crash of its node, the other node does not take over either, and status gives the reason.
      await lab.control('crash', holder)
      await until('the refused start on the other node', 30_000, async () => {
        const failed = groupIn(await statusOf(pair, victim))
        return failed?.state === 'failed' && /r0 has a split brain/.test(failed.why ?? '')
      })
      ensure((await roleOf(pair, victim)) === 'Secondary', `${victim} was promoted`)
      await lab.control('start', holder)
      await until('the group on its former node', 60_000, async () => {
        const again = groupIn(await statusOf(pair, holder))
        return again?.on[0] === holder && again.state === 'alone'
      })

      await followAdvice(pair, victim, /^drbdadm (disconnect|adjust) /)
      await tandem(pair, victim, 'clear')
      ensure((await untilWell(pair)) === holder, `the group has left ${holder}`)
      await tandem(pair, victim, 'takeover')
      ensure((await untilWell(pair)) === victim, `the group did not come to ${victim}`)
      const kept = await lab.sh(victim, 'ls /mnt/shared')
      ensure(kept.includes(`only-${holder}`), `the file of ${holder} is lost`)
      ensure(
        !kept.includes(`only-${victim}`),
        `the file of ${victim} still exists, although its changes were discarded`,
      )
    },
  },
  { name: 'troubleshooting: after a split brain, the commands of the page keep either copy', run: resolveByManual },
  {
    name: 'fsck leaves errors: the start fails on both nodes, and the displayed commands repair the file system',
    programs: ['debugfs'],
    async run(pair) {
      const { lab, root } = pair
      const guest = await untilWell(pair)
      await lab.sh(guest, `mkdir ${mountPoint}/damaged && date >${mountPoint}/kept`)
      await tandem(pair, guest, `stop ${group}`)
      const damage = ['unlink /damaged', 'ssv state 2'].map(words => `debugfs -w -R '${words}' /dev/drbd0`)
      await lab.sh(guest, ['drbdadm primary r0', ...damage, 'drbdadm secondary r0'].join(' && '))
      await tandem(pair, guest, `start ${group} --no-wait`)
      const { why, commands = [] } = await until('the failed start on both nodes', 120_000, async () => {
        const now = groupIn(await statusOf(pair, guest))
        return now?.state === 'failed' && now.failedOn.length === 2 && now
      })
      console.log(`  ${why}`)
      // The operator answers each question of fsck with yes.
      const operator = `export PATH=${root}/bin:$PATH E2FSCK_FORCE_INTERACTIVE=y; yes |`
      for (const { command, on = guest } of commands) {
        if (command === undefined) continue
        const isFsck = command.startsWith('fsck')
        const ran = await lab.exec(on as GuestName, ['sh', '-c', `${operator} ${command}`], { timeout: 120_000 })
        ensure(ran.code === (isFsck ? 1 : 0), `${command} on ${on}: ${ran.code}, ${ran.stdout}${ran.stderr}`)
      }
      await lab.sh(await untilWell(pair), `test -s ${mountPoint}/kept`)
    },
  },
]

const mounted = async ({ lab }: Pair, guest: GuestName): Promise<boolean> =>
  (await lab.exec(guest, ['mountpoint', '-q', mountPoint])).code === 0

const roleOf = async ({ lab }: Pair, guest: GuestName): Promise<string> =>
  (await lab.sh(guest, 'drbdadm role r0')).split('/')[0]!
