/** Faults of DRBD's links, volumes and quorum. After each, the commands that `tandem status` advises must bring all back. */
import { group } from './files.ts'
import { type GuestName, guests } from './lab.ts'
import { ensure, groupIn, type Pair, type PairStatus, sleep, statusOf, tandem, until, untilWell } from './pair.ts'
import { refusalScenarios } from './refusalScenes.ts'
import {
  areCopiesEqual,
  drbdNetwork,
  followAdvice,
  type Layout,
  plain,
  type ReplicationScenario,
  type Stage,
  withWitness,
} from './replication.ts'
import { splitBrain } from './splitBrain.ts'
import { verifyScenarios } from './verifyScenes.ts'

const failing: Layout = { onNoQuorum: 'io-error' }
const freezing: Layout = { onNoQuorum: 'suspend-io' }
const withHandler: Layout = { onNoQuorum: 'io-error', hasHandler: true }

/** DRBD 9 can find no common history with a primary that has given up its writes. That copy is then made anew. */
const reconnects = /^drbdadm (adjust|connect|up|down r0 && drbdadm create-md) /

const untilSays = (pair: Pair, guest: GuestName, what: string, test: (status: PairStatus) => unknown) =>
  until(
    `${what}, in the status of ${guest}`,
    45_000,
    async () => {
      const status = await statusOf(pair, guest)
      return status !== undefined && Boolean(test(status))
    },
    1_000,
  )

const untilBothSay = (pair: Pair, what: string, test: (status: PairStatus) => unknown) =>
  Promise.all(guests.map(guest => untilSays(pair, guest, what, test)))

const untilNoPromise = (pair: Pair) =>
  untilBothSay(pair, 'no take-over', status => status.state !== 'ok' && /would NOT/.test(groupIn(status)?.ifDies ?? ''))

const untilRunsOn = (pair: Pair, guest: GuestName) =>
  untilSays(pair, guest, `the group on ${guest} alone`, status => {
    const { on = [], state = '' } = groupIn(status) ?? {}
    return on.join() === guest && /^(running|alone)$/.test(state)
  })

/** Switches the active node off. The other one must refuse the start for this reason, and the group must return with its node. */
async function loseOnlyCopy({ pair, active, spare, untilConfirmed }: Stage, reason: RegExp): Promise<void> {
  await untilConfirmed()
  await pair.lab.control('crash', active)
  await untilSays(pair, spare, 'the refused start', status => {
    const { state, why = '' } = groupIn(status) ?? {}
    ensure(state !== 'alone' || groupIn(status)?.on[0] !== spare, `${spare} has started the group on old data`)
    return state === 'failed' && reason.test(why)
  })
  await pair.lab.control('start', active)
  await untilRunsOn(pair, active)
}

/** Types what the nodes advise until DRBD is connected again, and forgets the failures. */
async function reconnect(pair: Pair): Promise<void> {
  for (const guest of guests) await pair.lab.control('heal', guest)
  const isLinked = async (guest: GuestName): Promise<boolean> =>
    /^(Connected|Sync\w+|\s)+$/.test(await pair.lab.sh(guest, 'drbdadm cstate r0'))
  for (let round = 0; ; round += 1) {
    await sleep(4_000)
    const apart = (await Promise.all(guests.map(async guest => ((await isLinked(guest)) ? [] : guest)))).flat()
    if (apart.length === 0) break
    ensure(round < 4, `DRBD on ${apart} is not connected, although the advice was followed`)
    for (const guest of apart) await followAdvice(pair, guest, reconnects, () => isLinked(guest))
  }
  for (const guest of guests) await tandem(pair, guest, 'clear')
}

async function cutPrimaryFromDrbd({ pair, active, spare, untilConfirmed }: Stage): Promise<void> {
  await pair.lab.control('cut', active, drbdNetwork)
  await untilRunsOn(pair, spare)
  await untilConfirmed()
  await reconnect(pair)
}

/** DRBD 8.4 cannot end the freeze. If no write was waiting, the stop ends without that. */
async function resetByAdvice(pair: Pair, guest: GuestName): Promise<void> {
  const bootId = () => pair.lab.sh(guest, 'cat /proc/sys/kernel/random/boot_id', 10_000)
  const before = await bootId()
  const hasStopped = async () => groupIn(await statusOf(pair, guest))?.on.includes(guest) === false
  await followAdvice(pair, guest, /^reboot /, hasStopped).catch(async error => {
    // The command ends with its guest.
    const isNew = async () => (await bootId().catch(() => before)) !== before
    await until(`a new boot of ${guest} (${error.message})`, 60_000, isNew)
  })
}

async function replacePrimary({ pair, isNine, active, spare, untilConfirmed }: Stage): Promise<void> {
  await pair.lab.control('cut', active)
  await untilRunsOn(pair, spare)
  await untilConfirmed()
  await sleep(3_000) // time for the old primary to get a wrong answer from its handler
  await pair.lab.control('heal', active)
  if (!isNine) await resetByAdvice(pair, active)
  await untilSays(pair, active, 'the end of its stop', status => groupIn(status)?.on.join() === spare)
  await reconnect(pair)
  ensure((await untilWell(pair, 90_000)) === spare, `the group has left ${spare}`)
}

/** @param then runs on the active node before the group is started again. */
async function outdateBoth(pair: Pair, active: GuestName, then = ':'): Promise<void> {
  await tandem(pair, active, `stop ${group}`)
  await pair.lab.sh(active, 'drbdadm disconnect r0')
  for (const guest of guests) await pair.lab.sh(guest, 'drbdsetup outdate 0; drbdsetup outdate 1')
  for (const guest of guests) await pair.lab.sh(guest, 'drbdadm adjust r0')
  await pair.lab.sh(active, `until drbdadm cstate r0 | grep -q Connected; do sleep 1; done; sleep 2; ${then}`)
  await pair.lab.sh(active, `${pair.root}/bin/tandem start ${group} || :`)
}

const refusesToOutdate = `#!/bin/sh
[ "$1" = outdate ] && { echo 'the test refuses' >&2; exit 10; }
exec /usr/sbin/drbdsetup "$@"
`

const ofTwo: readonly ReplicationScenario[] = [
  {
    name: 'the link is cut, and then the primary dies: the other copy is outdated, and does not start',
    layout: plain,
    async run(stage) {
      const { pair, spare } = stage
      await pair.lab.control('cut', spare, drbdNetwork)
      await untilSays(pair, spare, 'an outdated copy', status => status.drbd?.[0]?.disk === 'Outdated')
      await untilNoPromise(pair)
      await loseOnlyCopy(stage, /r0 is Outdated on this node/)
      await reconnect(pair)
    },
  },
  {
    name: 'the same, but outdating fails: both nodes say so, and the copy does not start',
    layout: plain,
    async run(stage) {
      const { pair, spare } = stage
      const reason = /could not mark it as outdated/
      await pair.lab.write(spare, '/usr/local/sbin/drbdsetup', refusesToOutdate, '755')
      await pair.lab.control('cut', spare, drbdNetwork)
      await untilSays(pair, spare, 'the failure', status => status.problems.some(({ text }) => reason.test(text)))
      await untilNoPromise(pair)
      await loseOnlyCopy(stage, reason)
      await pair.lab.sh(spare, 'rm /usr/local/sbin/drbdsetup')
      await reconnect(pair)
    },
  },
  {
    name: 'one of two volumes is detached: the advice attaches it',
    layout: plain,
    async run({ pair, active, spare }) {
      await pair.lab.sh(spare, 'drbdadm detach --force r0/1')
      await untilNoPromise(pair)
      await followAdvice(pair, spare, /^drbdadm attach /)
      await untilWell(pair)
      // Here Tandem attaches it itself, when it starts the group again.
      await pair.lab.sh(active, 'drbdadm detach --force r0/1')
      await until('the volume is back', 60_000, async () =>
        (await pair.lab.sh(active, 'drbdadm dstate r0/1')).startsWith('UpToDate'),
      )
      await untilWell(pair)
      await tandem(pair, active, 'clear') // a third failure within an hour would move the group
    },
  },
  {
    name: 'the disk of the secondary fails for a while, and then the primary dies: that copy does not start',
    layout: plain,
    async run(stage) {
      const { pair, spare } = stage
      await pair.lab.sh(spare, 'drbdadm detach --force r0')
      await untilNoPromise(pair)
      await loseOnlyCopy(stage, /while its disk was detached|r0 is (Outdated|Inconsistent)/)
      await reconnect(pair)
    },
  },
  {
    name: 'after a split brain the waiting node reboots: its copy is outdated, and the advice keeps the other one',
    layout: plain,
    prepare: splitBrain,
    async run({ pair, active, spare }) {
      await pair.lab.control('crash', spare)
      await pair.lab.control('start', spare)
      await untilSays(pair, spare, 'an outdated copy', status => status.drbd?.[0]?.disk === 'Outdated')
      await untilNoPromise(pair)
      await followAdvice(pair, active, /^drbdadm /)
    },
  },
  {
    name: 'both copies are outdated: the advice starts the group, and DRBD replicates',
    layout: plain,
    async run({ pair, isNine, active }) {
      await outdateBoth(pair, active)
      if (!isNine) return // DRBD 8.4 makes both UpToDate when they connect
      await untilSays(pair, active, 'the failed start', status => groupIn(status)?.state === 'failed')
      await followAdvice(pair, active, /^drbdadm disconnect .* --force/)
      for (const guest of guests) await tandem(pair, guest, 'clear')
    },
  },
  {
    name: 'both copies are outdated, and one is forced while they are connected: a copy that gets no writes is barred',
    layout: plain,
    async run({ pair, active, spare, untilConfirmed }) {
      await outdateBoth(pair, active, 'drbdadm primary --force r0')
      await untilConfirmed()
      // Each volume hangs only sometimes, and only the first one gets writes.
      const states = await pair.lab.sh(active, 'drbdsetup events2 --now r0')
      if (/volume:0 replication:WFBitMap/.test(states)) {
        await untilSays(pair, spare, 'the bar', status => status.problems.some(({ text }) => /lacks data/.test(text)))
        await followAdvice(pair, spare, /drbdadm invalidate /)
      } else if (/WFBitMap/.test(states)) await followAdvice(pair, active, /drbdadm connect /)
    },
  },
  {
    name: 'handler and witness, the link is cut: writes go on',
    layout: withWitness,
    async run({ pair, active, spare, untilConfirmed }) {
      await pair.lab.control('cut', spare, drbdNetwork)
      await untilSays(pair, active, 'the answer 4', status => status.drbd?.[0]?.peers[0]?.disk === 'Outdated')
      await untilConfirmed()
      await reconnect(pair)
    },
  },
  {
    name: 'handler and witness, DRBD connects a moment after the start has begun, as after a boot: the start waits for it',
    layout: withWitness,
    async run({ pair, active, spare }) {
      const { lab } = pair
      const starts = () => lab.sh(active, 'grep -c "Running drbddisk::r0 start" /var/log/ha-log')
      await tandem(pair, active, `stop ${group}`)
      await lab.control('cut', spare, drbdNetwork)
      await until('the end of the connection', 30_000, async () =>
        /WFConnection|Connecting/.test(await lab.sh(active, 'drbdadm cstate r0')),
      )
      const before = await starts()
      const started = tandem(pair, active, `start ${group}`)
      started.catch(() => undefined)
      await until('the start of DRBD', 30_000, async () => (await starts()) !== before)
      await sleep(1_000)
      await lab.control('heal', spare, drbdNetwork)
      await untilRunsOn(pair, active)
      await started
    },
  },
  {
    name: 'handler and witness, the primary is cut off and replaced: after the repair its stop ends, with 8.4 by the advice',
    layout: withWitness,
    replacesLiveNode: true,
    run: replacePrimary,
  },
]

const ofThree: readonly ReplicationScenario[] = [
  {
    name: 'the primary loses its power: the other node takes over',
    layout: failing,
    async run({ pair, active, spare, untilConfirmed }) {
      await pair.lab.control('crash', active)
      await untilRunsOn(pair, spare)
      await untilConfirmed()
      await pair.lab.control('start', active)
    },
  },
  {
    name: 'only one node loses the third host: neither promises a take-over, and the advice connects it',
    layout: failing,
    async run({ pair, active, spare }) {
      for (const guest of [spare, active]) {
        await pair.lab.sh(guest, 'drbdadm disconnect r0:n3')
        await untilNoPromise(pair)
        await reconnect(pair)
        await untilWell(pair)
      }
    },
  },
  {
    name: 'the advice connects a node or the third host that was disconnected',
    layout: failing,
    async run({ pair, spare }) {
      await pair.lab.sh(spare, 'drbdadm disconnect r0:n3')
      await reconnect(pair)
      await pair.lab.sh('n3', `drbdadm disconnect r0:${spare}`)
      await reconnect(pair)
    },
  },
  {
    name: 'the primary dies, and the survivor reboots: the advice starts the group without the lost disk',
    layout: failing,
    async run({ pair, active, spare, untilConfirmed }) {
      await pair.lab.control('crash', active)
      await untilRunsOn(pair, spare)
      await untilConfirmed()
      await pair.lab.control('crash', spare)
      await pair.lab.control('start', spare)
      await untilSays(pair, spare, 'the failed start', status => groupIn(status)?.state === 'failed')
      await followAdvice(pair, spare, /^drbdadm primary --force/)
      await followAdvice(
        pair,
        spare,
        /^tandem clear/,
        async () => groupIn(await statusOf(pair, spare))?.state !== 'failed',
      )
      await untilConfirmed()
      await pair.lab.control('start', active)
    },
  },
  { name: 'io-error, the primary loses the quorum: the group moves', layout: failing, run: cutPrimaryFromDrbd },
  {
    name: 'suspend-io, all lose the quorum: both nodes say DOWN; after the repair writes go on, and a copy that differs is barred',
    layout: freezing,
    async run({ pair, active, spare, untilConfirmed }) {
      await pair.lab.sh(active, 'dmesg --clear')
      await Promise.all(guests.map(guest => pair.lab.control('cut', guest, drbdNetwork)))
      await untilBothSay(pair, 'DOWN', ({ state, headline }) => state === 'down' && /frozen/.test(headline))
      await sleep(10_000) // longer than a frozen primary waits before it gives way
      await reconnect(pair)
      await untilConfirmed()
      if (!(await areCopiesEqual(pair, active))) {
        console.log(await pair.lab.sh(spare, 'drbdsetup events2 --now --statistics r0'))
        await untilNoPromise(pair)
        await followAdvice(pair, spare, /drbdadm invalidate /)
      }
      ensure((await untilWell(pair, 60_000)) === active, `the group has left ${active}`)
      const errors = await pair.lab.sh(active, 'dmesg | grep "I/O error" || :')
      ensure(errors === '', `${active} has given up its writes: ${errors}`)
    },
  },
  { name: 'suspend-io, the primary loses the quorum: the group moves', layout: freezing, run: cutPrimaryFromDrbd },
  {
    name: 'suspend-io, the primary is cut off and replaced: after the repair its stop ends',
    layout: freezing,
    replacesLiveNode: true,
    run: replacePrimary,
  },
  { name: 'handler, the primary loses the quorum: the group moves', layout: withHandler, run: cutPrimaryFromDrbd },
  {
    name: 'handler, the primary is cut off and replaced: the handler does not give it the quorum back',
    layout: withHandler,
    replacesLiveNode: true,
    run: replacePrimary,
  },
]

export const replicationScenarios: readonly ReplicationScenario[] = [
  ...ofTwo.map(one => ({ ...one, name: `replication of two hosts: ${one.name}` })),
  ...refusalScenarios.map(one => ({ ...one, name: `refused connection: ${one.name}` })),
  ...verifyScenarios.map(one => ({ ...one, name: `verify: ${one.name}` })),
  ...ofThree.map(one => ({ ...one, name: `replication of three hosts: ${one.name}` })),
]
