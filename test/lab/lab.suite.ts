/** An Opsview cluster on two guests with real DRBD, under power losses, reboots and other faults. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { labFolder } from '../machines/folder.mjs'
import { forMachines } from '../machines/forMachines.ts'
import { chosen, type Need, needs, needsNow, ofHost, program } from '../needs.ts'
import { endAtFirstFailure, options, root } from '../suite.ts'
import { startWriter } from './client.ts'
import { type NodeFailure, orderlyReboot, powerLoss } from './deaths.ts'
import { fencingScenarios } from './fencing.ts'
import { installFiles, installSecondGroup, missingPrograms, mountPoint } from './files.ts'
import { hangScenarios } from './hangs.ts'
import { guests, openLab, other } from './lab.ts'
import { networkScenarios } from './network.ts'
import { type Pair, until, untilWell } from './pair.ts'
import { upgradeCluster } from './postgresql.ts'
import { powerScenarios } from './powerSwitches.ts'
import { installed, protect } from './protection.ts'
import { recipeScenarios } from './recipe.ts'
import { openReplicationLab, type ReplicationLab } from './replication.ts'
import { replicationScenarios } from './replicationScenes.ts'
import { type FencingScenario, openRounds, repeatRounds } from './rounds.ts'
import { diskScenarios } from './scenes.ts'
import { shortTurnScenarios } from './shortTurn.ts'
import { fencingTableOf, tableOf } from './table.ts'
import { ensureOnce, startWatch } from './watch.ts'
import { watchdogScenarios } from './watchdog.ts'

const { iterations = 20, reboots = Math.ceil(iterations / 4) } = options
const only: readonly string[] | undefined = options.only

const scenarios = [
  ...hangScenarios,
  ...networkScenarios,
  ...fencingScenarios,
  ...diskScenarios,
  ...recipeScenarios(root),
]
const withFencing = [...powerScenarios, ...shortTurnScenarios, ...watchdogScenarios(root)]
const ofPostgresql = { name: 'after pg_upgradecluster on the active node, the other node serves no old data' }
const names = [
  'deaths',
  'scenes',
  ofPostgresql.name,
  ...[...scenarios, ...withFencing, ...replicationScenarios].map(({ name }) => name),
]
for (const text of only ?? [])
  if (!names.some(name => name.includes(text))) throw new Error(`--only ${text}: no scenario has this in its name`)

const isChosen = ({ name }: { readonly name: string }): boolean => only?.some(text => name.includes(text)) ?? true
const chosenScenarios = only?.includes('scenes') ? scenarios : scenarios.filter(isChosen)
const chosenFencing = withFencing.filter(one =>
  one.isLong ? only?.some(text => one.name.startsWith(text)) : isChosen(one),
)

const withDeaths = needs(chosen(only?.includes('deaths') ?? true))

const isLate = ({ answerMs, limitMs }: NodeFailure): boolean => limitMs !== undefined && answerMs > limitMs

const failures: NodeFailure[] = []
const rounds = openRounds(options.record)

describe('real DRBD', needs(...forMachines), () => {
  let pair: Pair
  beforeAll(async () => {
    pair = { lab: await openLab(labFolder), root: `/lab/host${root}` }
  })
  endAtFirstFailure(() => printDiagnosis(pair))
  afterAll(() => {
    if (failures.length > 0) console.log(tableOf(failures))
    if (rounds.inARow().length > 0) console.log(fencingTableOf(rounds.inARow()))
    pair?.lab.close()
  })
  beforeAll(() => installAll(pair))

  test(`${iterations} power losses and ${reboots} reboots lose no record`, withDeaths, async () => {
    await start(pair)
    const watch = startWatch(pair.lab)
    try {
      await repeatFailures(pair, () => ensureOnce(watch))
      console.log(`never primary or mounted on both nodes, in ${watch.samples()} samples`)
    } finally {
      watch.stop() // one of the scenarios is a split brain, where two primaries are expected
    }
  })

  let hasSecondGroup = false
  for (const { name, programs = [], run } of chosenScenarios)
    test(name, async context => {
      if (!hasSecondGroup) {
        await stop(pair)
        await Promise.all(guests.map(guest => installSecondGroup(pair.lab, guest)))
        await start(pair)
        hasSecondGroup = true
      }
      const missing = await missingPrograms(pair.lab, 'n1', programs)
      needsNow(context, ...missing.map(name => program(false, name)))
      await run(pair)
    })

  for (const protection of new Set(chosenFencing.map(one => one.protection)))
    test(`the scenarios with a ${protection}`, async context => {
      const own = chosenFencing.filter(one => one.protection === protection)
      needsNow(context, await runFencing({ lab: pair.lab, root: installed }, own))
    })

  // The last test, because a late answer leaves the pair fit for the others.
  test('after each power loss the first answer has come within the limit', withDeaths, () =>
    expect(failures.filter(isLate)).toEqual([]),
  )
})

describe('faults of the replication', needs(...forMachines), () => {
  const own = replicationScenarios.filter(isChosen)
  const times = only === undefined ? 1 : (options.iterations ?? 1)
  let replication: ReplicationLab
  beforeAll(async () => {
    replication = await openReplicationLab(
      root,
      own.some(({ layout }) => layout.onNoQuorum),
    )
  })
  afterAll(() => replication?.pair.lab.close())

  for (const scenario of replicationScenarios)
    test(scenario.name, needs(chosen(own.includes(scenario))), async context => {
      needsNow(context, ofHost(replication.isNine || !scenario.layout.onNoQuorum, 'module of DRBD 9'))
      context.onTestFailed(() => printDiagnosis(replication.pair))
      for (let nth = 1; nth <= times; nth += 1) {
        const records = await replication.play(scenario)
        console.log(`${scenario.name}: passed (${nth} of ${times}), ${records} records, none lost`)
      }
    })
})

test(ofPostgresql.name, needs(...forMachines, chosen(isChosen(ofPostgresql)), 'postgresql'), async context => {
  const lab = await openLab(labFolder, { disk: '256M' })
  context.onTestFinished(() => lab.close())
  await upgradeCluster(lab, root).catch(async error => {
    await printDiagnosis({ lab, root: installed })
    throw error
  })
})

async function installAll(pair: Pair): Promise<void> {
  const { lab } = pair
  const [missing] = await Promise.all(guests.map(guest => installFiles(lab, guest, pair.root)))
  for (const name of missing!) console.log(`*** ${name} is not installed: the group runs without it ***`)
  await Promise.all(
    guests.map(guest => lab.sh(guest, 'modprobe drbd && drbdadm create-md --force r0 && drbdadm up r0 && sync')),
  )
  await until('the connection of DRBD', 120_000, async () => (await lab.sh('n1', 'drbdadm cstate r0')) === 'Connected')
  // Both disks are new and contain only zeros, so no initial copy is needed.
  await lab.sh('n1', 'drbdadm -- --clear-bitmap new-current-uuid r0 && drbdadm primary r0')
  await lab.sh('n1', 'mkfs.ext4 -q /dev/drbd0 && drbdadm secondary r0')
  await Promise.all(guests.map(guest => lab.sh(guest, `mkdir -p ${mountPoint} && sync`)))
  console.log(`two guests with DRBD ${await lab.sh('n1', 'head -1 /proc/drbd')}`)
}

async function start(pair: Pair): Promise<void> {
  await Promise.all(guests.map(guest => pair.lab.sh(guest, 'systemctl start tandemd')))
  console.log(`the group runs on ${await untilWell(pair)}`)
}

const stop = ({ lab }: Pair): Promise<unknown> =>
  Promise.all(guests.map(guest => lab.sh(guest, 'systemctl stop tandemd')))

/** Runs scenarios that all have the same protection. Throws after the first failed one. Returns what is missing, if they cannot run. */
async function runFencing(pair: Pair, own: readonly FencingScenario[]): Promise<Need> {
  const { protection } = own[0]!
  const log: string[] = []
  await stop(pair)
  const missing = await protect(pair.lab, root, protection, line => log.push(line))
  if (missing !== undefined) return missing
  try {
    await start(pair)
    await repeatRounds(pair, own, only === undefined ? 1 : (options.iterations ?? 1), rounds)
    return undefined
  } catch (error) {
    const whose = protection === 'board' ? 'management boards' : 'witness'
    console.error(`--- the log of the ${whose}\n${log.slice(-30).join('\n')}`)
    throw error
  }
}

async function repeatFailures(pair: Pair, check: () => void): Promise<void> {
  const writer = startWriter(pair.lab, 1)
  try {
    for (let nth = 1; nth <= iterations + reboots; nth += 1) {
      const failure = await (nth <= iterations ? powerLoss : orderlyReboot)(pair, writer)
      failures.push(failure)
      check()
      const { what, node, answerMs, limitMs, records } = failure
      console.log(
        `${String(nth).padStart(3)} ${what} of ${node}: first answer after ${(answerMs / 1_000).toFixed(2)} s${limitMs === undefined ? '' : ` (limit ${(limitMs / 1_000).toFixed(2)} s)`}, ${records} records, none lost`,
      )
      if (isLate(failure)) console.log(await pair.lab.sh(other(node), 'tail -100 /var/log/ha-log'))
    }
  } finally {
    writer.stop()
  }
}

/** Prints status and logs of both guests after a failure. */
async function printDiagnosis({ lab, root }: Pair): Promise<void> {
  const command = `head -1 /proc/drbd; timeout 5 drbdsetup events2 --now; ${root}/bin/tandem status -v; tail -40 /var/log/ha-log; journalctl -t systemd -t tandem-watchdog -t tandem-last-resort -t tandem-beat -n 20 --no-pager; dmesg | tail -40`
  for (const guest of guests) {
    const { stdout } = await lab
      .exec(guest, ['sh', '-c', `(${command}) 2>&1`], { timeout: 90_000 })
      .catch(error => ({ stdout: String(error) }))
    console.error(`--- ${guest}\n${stdout}`)
  }
}
