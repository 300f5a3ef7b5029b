/** DRBD refuses to connect. Both nodes must name the cause and the same way out, and that way must lead out. */
import type { AdviceStep } from '../../src/common/advice.ts'
import { group } from './files.ts'
import { type GuestName, guests } from './lab.ts'
import { ensure, groupIn, type Pair, statusOf, tandem, until, untilWell } from './pair.ts'
import {
  plain,
  type ReplicationScenario,
  resourceOf,
  type Stage,
  typeSteps,
  withoutLogin,
  withWitness,
} from './replication.ts'
import { splitBrain } from './splitBrain.ts'

const config = '/etc/drbd.d/r0.res'

/** Waits until both nodes have a problem with that text and the same advice. Returns its commands. */
export async function untilBothName(pair: Pair, cause: RegExp): Promise<readonly AdviceStep[]> {
  let seen: unknown
  async function look(): Promise<readonly AdviceStep[] | undefined> {
    const problems = await Promise.all(guests.map(async guest => (await statusOf(pair, guest))?.problems))
    seen = problems
    const [one, two] = problems.map(all => all?.find(({ text }) => cause.test(text)))
    if (one?.fix === undefined || (!two?.fix?.startsWith(one.fix) && !one.fix.startsWith(two?.fix ?? '\n')))
      return undefined
    console.log(`  ${one.text}\n  fix: ${one.fix}`)
    return one.commands?.filter(({ command }) => command !== undefined)
  }
  return until(`${cause} and the same advice on both nodes`, 45_000, look, 1_000).catch((error: Error) => {
    throw new Error(`${error.message}; they say ${JSON.stringify(seen)}`)
  })
}

export const untilResynced = ({ lab }: Pair, guest: GuestName) =>
  until('the resync', 90_000, async () => /^(UpToDate\/UpToDate\s*)+$/.test(await lab.sh(guest, 'drbdadm dstate r0')))

const overwriting = (steps: readonly AdviceStep[]): AdviceStep =>
  steps.flatMap(withoutLogin).find(({ command }) => /create-md|discard/.test(command!))!

async function keepServing({ pair, active, spare }: Stage, cause: RegExp, repair?: () => Promise<unknown>) {
  const steps = await until('advice that names a node', 45_000, async () => {
    const found = await untilBothName(pair, cause)
    return /^n\d$/.test(overwriting(found).on!) && found
  })
  ensure(overwriting(steps).on === spare, `the advice overwrites the copy of ${active}, which serves`)
  await repair?.()
  await typeSteps(pair, active, steps)
}

/** While no node serves, the advice must leave the choice to a person, who keeps the copy of the node that has served. */
async function chooseWhileStopped({ pair, active, spare }: Stage, cause: RegExp): Promise<void> {
  await tandem(pair, active, `stop ${group}`)
  await pair.lab.sh(active, `${pair.root}/bin/tandem start ${group} || :`)
  await until('the refused start', 45_000, async () => groupIn(await statusOf(pair, active))?.state === 'failed')
  await tandem(pair, active, `stop ${group}`)
  const steps = await untilBothName(pair, cause)
  ensure(!/^n\d$|^the other node$/.test(overwriting(steps).on ?? 'n1'), 'the advice guesses which copy is the good one')
  const placed = steps.map(step => ({ ...step, on: step === overwriting(steps) ? spare : active }))
  await typeSteps(pair, active, placed)
  await untilResynced(pair, spare)
  for (const guest of guests) await tandem(pair, guest, 'clear')
  await tandem(pair, active, `start ${group}`)
}

/** The waiting node gets a copy that has been primary elsewhere. */
async function takeDiskOfOtherPair(pair: Pair): Promise<void> {
  const spare: GuestName = (await untilWell(pair)) === 'n1' ? 'n2' : 'n1'
  const anew = 'drbdadm down r0 && drbdadm create-md --force r0 </dev/null && drbdadm up r0 && drbdadm disconnect r0'
  const used =
    'drbdadm primary --force r0 && dd if=/dev/urandom of=/dev/drbd0 bs=1M count=30 oflag=direct && drbdadm secondary r0'
  const inSync = 'for minor in 0 1; do drbdsetup new-current-uuid --clear-bitmap $minor; done'
  await pair.lab.control('cut', spare, 1)
  await pair.lab.sh(spare, `systemctl stop tandemd && ${anew} && ${used} && ${inSync} && drbdadm down r0`)
  await pair.lab.control('heal', spare, 1)
  await pair.lab.sh(spare, 'systemctl start tandemd')
}

/** DRBD 8.4 takes the empty histories of two young pairs for a common one. */
const unrelated = /no common history|has a split brain/
const eachDisk = (command: string): string => `for disk in ubdb ubdc; do dd ${command} bs=1M status=none || exit; done`

const differing: readonly (readonly [what: string, edit: string, cause: RegExp])[] = [
  ['protocol', 's/protocol C/protocol B/', /differ in protocol/],
  ['verify-alg', 's/verify-alg crc32c/verify-alg md5/', /differ in verify-alg/],
  ['after-sb-0pri', 's/discard-zero-changes/disconnect/', /differ in after-sb-0pri/],
  ['shared-secret', 's/of-the-lab/another/', /shared-secret/],
]

export const refusalScenarios: readonly ReplicationScenario[] = [
  {
    name: 'unrelated data: the waiting node gets a disk of another pair',
    layout: plain,
    prepare: takeDiskOfOtherPair,
    run: stage => keepServing(stage, unrelated),
  },
  {
    name: 'unrelated data while no node serves: neither copy starts, and a person chooses',
    layout: plain,
    prepare: takeDiskOfOtherPair,
    async run(stage) {
      await untilBothName(stage.pair, unrelated)
      await chooseWhileStopped(stage, unrelated)
    },
  },
  {
    name: 'a split brain while no node serves: a person chooses',
    layout: plain,
    prepare: splitBrain,
    run: stage => chooseWhileStopped(stage, /has a split brain/),
  },
  {
    name: 'unrelated data: the waiting node gets its disk from before three reconnects, and the group still restarts',
    layout: withWitness,
    async run(stage) {
      const { pair, isNine, active, spare, untilConfirmed } = stage
      await pair.lab.sh(spare, eachDisk('if=/dev/$disk of=/var/tmp/$disk iflag=direct'))
      for (let nth = 0; nth < 3; nth += 1) {
        await pair.lab.sh(spare, 'drbdadm disconnect r0')
        await untilConfirmed()
        await pair.lab.sh(spare, 'drbdadm adjust r0')
        await untilWell(pair)
      }
      await pair.lab.sh(
        spare,
        `drbdadm down r0 && ${eachDisk('of=/dev/$disk if=/var/tmp/$disk oflag=direct')} && drbdadm up r0`,
      )
      if (isNine) return // it has a longer history, and copies all data by itself
      await untilBothName(pair, unrelated)
      for (const verb of ['stop', 'start']) await tandem(pair, active, `${verb} ${group}`)
      await untilConfirmed()
      await keepServing(stage, unrelated)
    },
  },
  {
    name: 'the new disk of the waiting node is too small',
    layout: withWitness,
    async run(stage) {
      const { pair, isNine, spare } = stage
      const smaller = `wipefs -aq /dev/ubdb && modprobe loop && loop=$(losetup --show -f --sizelimit 24M /dev/ubdb) && sed -i "s|/dev/ubdb|$loop|" ${config}`
      await pair.lab.sh(
        spare,
        `drbdadm down r0 && ${smaller} && drbdadm create-md --force r0 </dev/null && drbdadm up r0`,
      )
      await keepServing(stage, /too small/, () => pair.lab.write(spare, config, resourceOf(withWitness, isNine)))
      await pair.lab.sh(spare, 'losetup -D')
    },
  },
  ...differing.map(
    ([what, edit, cause]): ReplicationScenario => ({
      name: `the files differ in ${what}`,
      layout: withWitness,
      async run({ pair, isNine, active, spare }) {
        await pair.lab.sh(spare, `drbdadm down r0 && sed -i '${edit}' ${config} && drbdadm up r0`)
        const steps = await untilBothName(pair, cause)
        await pair.lab.write(spare, config, resourceOf(withWitness, isNine))
        await typeSteps(pair, active, steps)
      },
    }),
  ),
]
