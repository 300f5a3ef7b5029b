/** `drbdadm verify` finds blocks that differ. No node may serve the other copy unasked, and each cure must end the error. */
import { group, mountPoint } from './files.ts'
import { type GuestName, guests } from './lab.ts'
import { ensure, groupIn, type Pair, statusOf, tandem, until, untilWell } from './pair.ts'
import { untilBothName, untilResynced } from './refusalScenes.ts'
import { type ReplicationScenario, type Stage, typeSteps, withWitness } from './replication.ts'

const found = /a verify has found/
const file = `${mountPoint}/checked`
const write = `yes intact | head -c 16384 | dd of=${file} bs=16k iflag=fullblock oflag=direct conv=notrunc,fsync`

/** Changes a block of the file below DRBD. Not the first one: the file system has smaller blocks. */
async function damage({ pair: { lab }, active }: Stage, guest: GuestName): Promise<void> {
  await lab.sh(active, write)
  const [, block] = /^\s*0:\s*\d+\.\.\s*\d+:\s*(\d+)/m.exec(await lab.sh(active, `filefrag -b4096 -v ${file}`))!
  await lab.sh(guest, `dd if=/dev/urandom of=/dev/ubdb bs=4k seek=${Number(block) + 1} count=1 oflag=direct`)
}

const verify = ({ lab }: Pair, guest: GuestName): Promise<string> =>
  lab.sh(guest, 'drbdadm verify r0 && while drbdadm status r0 | grep -q Verify; do sleep 0.2; done')

const move = ({ pair: { lab, root }, spare }: Stage, guest: GuestName) =>
  lab.exec(guest, [`${root}/bin/tandem`, 'move', group, '--to', spare], { timeout: 120_000 })

/** On both nodes, one after the other. */
async function ensureIntact({ pair, active, spare }: Stage): Promise<void> {
  for (const guest of [active, spare]) {
    if ((await untilWell(pair)) !== guest) await tandem(pair, guest, 'takeover')
    const lines = await pair.lab.sh(guest, `dd if=${file} iflag=direct bs=16k status=none | head -n 2000 | uniq`)
    ensure(lines === 'intact', `${guest} serves a damaged file`)
  }
}

const untilServes = (pair: Pair, guest: GuestName) =>
  until(`the group on ${guest}`, 90_000, async () => {
    const { on = [], state = '' } = groupIn(await statusOf(pair, guest)) ?? {}
    return on.join() === guest && /^(running|alone)$/.test(state)
  })

async function overwrite({ pair, active }: Stage, bad: GuestName): Promise<void> {
  const step = (await untilBothName(pair, found)).find(({ command }) => /invalidate/.test(command!))!
  ensure(/bad disk/.test(step.on ?? ''), 'the advice guesses which disk is the bad one')
  if (bad === active) await tandem(pair, active, `stop ${group}`)
  await typeSteps(pair, bad, [{ ...step, on: bad }])
  if (bad !== active) return
  await untilResynced(pair, bad)
  await tandem(pair, active, `start ${group}`)
}

const withBadDisk = (role: 'active' | 'spare'): ReplicationScenario => ({
  name: `the disk of the ${role} node is bad: both nodes say so, moves are refused, and the advice repairs it`,
  layout: withWitness,
  async run(stage) {
    const { pair, active } = stage
    await damage(stage, stage[role])
    await verify(pair, active)
    await untilBothName(pair, found)
    for (const guest of guests) {
      const { code, stderr } = await move(stage, guest)
      ensure(code === 4 && found.test(stderr.replace(/\s+/g, ' ')), `the move on ${guest}: ${code}, ${stderr}`)
    }
    await overwrite(stage, stage[role])
    await ensureIntact(stage)
  },
})

export const verifyScenarios: readonly ReplicationScenario[] = [
  withBadDisk('spare'),
  withBadDisk('active'),
  {
    name: 'the group is moved while it runs: the damaged copy does not start',
    layout: withWitness,
    async run(stage) {
      const { pair, isNine, active, spare } = stage
      await damage(stage, spare)
      for (const guest of guests)
        await pair.lab.sh(
          guest,
          `drbdadm ${isNine ? 'peer-device' : 'disk'}-options --c-max-rate=1M --resync-rate=1M r0/0`,
        )
      await pair.lab.sh(
        active,
        'dmesg --clear; drbdadm verify r0/0; until dmesg | grep -q "Out of sync"; do sleep 0.1; done',
      )
      const promotions = () => pair.lab.sh(spare, "dmesg | grep -c 'role( Secondary -> Primary' || :")
      const before = await promotions()
      await move(stage, active)
      ensure((await promotions()) === before, `${spare} has started the group on a damaged copy`)
      await untilServes(pair, active)
      for (const guest of guests) await pair.lab.sh(guest, 'drbdadm adjust r0')
      await pair.lab.sh(active, 'while drbdadm status r0 | grep -q Verify; do sleep 0.2; done')
      await overwrite(stage, spare)
      await tandem(pair, spare, 'clear')
      await ensureIntact(stage)
    },
  },
  {
    name: 'the block is written again, as on a busy disk: the next verify ends the error',
    layout: withWitness,
    async run(stage) {
      const { pair, active, spare } = stage
      await damage(stage, spare)
      await verify(pair, active)
      const [again] = await untilBothName(pair, found)
      await pair.lab.sh(active, write)
      await typeSteps(pair, active, [again!])
      await untilWell(pair)
      // DRBD still counts the block.
      for (const guest of guests) await pair.lab.sh(guest, 'dmesg --clear; systemctl restart tandemd')
      await ensureIntact(stage)
    },
  },
  {
    name: 'the primary dies afterwards: the other copy does not start, and the pair recovers with the primary',
    layout: withWitness,
    async run(stage) {
      const { pair, isNine, active, spare } = stage
      await damage(stage, spare)
      await verify(pair, active)
      await pair.lab.control('crash', active)
      await until('the refused start', 60_000, async () => {
        const { state, on = [] } = groupIn(await statusOf(pair, spare)) ?? {}
        ensure(state !== 'alone' || on[0] !== spare, `${spare} has started the group on a damaged copy`)
        return state === 'failed'
      })
      await pair.lab.control('start', active)
      await untilServes(pair, active)
      // DRBD 8.4 has copied the block at the reconnect.
      if (isNine) {
        await untilResynced(pair, spare)
        await overwrite(stage, spare)
      }
      await tandem(pair, spare, 'clear')
      await ensureIntact(stage)
    },
  },
]
