/**
 * A node loses its power in the middle of a change. The command is typed on alpha, which also runs the group. The test cuts the
 * power of each node in each step of each command, at a random moment of that step. The short form has one such round.
 */
import { describe, type ExpectStatic, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { nowMs, sleep, until } from '../hosts/shell.ts'
import { log, peer, powerLoss, status, untilStatus } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { isLong, rounds } from '../size.ts'
import { forCluster, openCluster, pair, type RunningCluster, three } from './runningCluster.ts'

interface Change {
  readonly name: string
  readonly haCf: string
  readonly victims: readonly string[]
  prepare?(cluster: RunningCluster): Promise<void> | void
  /** Whether a node is in the new state, judged without the record of the change. */
  isNew(now: Status, cluster: RunningCluster): boolean
}

const changes: readonly Change[] = [
  {
    name: 'node add gamma',
    haCf: pair,
    victims: ['alpha', 'beta', 'gamma'],
    isNew: ({ nodes }) => nodes.length === 3,
  },
  {
    name: 'key rotate',
    haCf: pair,
    victims: ['alpha', 'beta'],
    isNew: ({ node }, cluster) => cluster.read(node, 'authkeys').includes('auth 2'),
  },
  {
    name: 'node remove gamma',
    haCf: three,
    victims: ['alpha', 'beta', 'gamma'],
    isNew: ({ nodes }) => nodes.length === 2,
  },
  {
    name: 'push',
    haCf: pair,
    victims: ['alpha', 'beta'],
    prepare: cluster => cluster.edit('alpha', 'ha.cf', text => text.replace('deadtime 4s', 'deadtime 5s')),
    isNew: ({ timing }) => timing.deadtimeS === 5,
  },
  {
    name: 'node replace beta',
    haCf: pair,
    victims: ['alpha', 'beta'],
    async prepare(cluster) {
      await cluster.exchange('beta')
      await untilStatus(cluster.testbed.node('alpha'), 'the death', now => peer(now, 'beta').state === 'dead', 30_000)
    },
    isNew: now => peer(now, 'beta').state === 'up',
  },
]

/** The number of steps that the output shows as done; -1 before the first one begins. */
const stepsDone = (output: string): number => (output.includes('Steps:') ? output.split(' is done.').length - 1 : -1)

async function setUp(cluster: RunningCluster, change: Change): Promise<string> {
  await cluster.reset(change.haCf)
  await change.prepare?.(cluster)
  return `tandem ${change.name} --yes`
}

/** How long each step takes without a fault. The last time is that from the last step to the end of the command. */
async function stepTimesMs(cluster: RunningCluster, change: Change): Promise<number[]> {
  const beginMs: number[] = []
  const typed = await cluster.type('alpha', await setUp(cluster, change), output => {
    while (beginMs.length <= stepsDone(output)) beginMs.push(nowMs())
  })
  if (typed.code !== 0) throw new Error(typed.output)
  return beginMs.map((atMs, at) => (beginMs[at + 1] ?? nowMs()) - atMs)
}

interface Fault {
  readonly victim: string
  /** The power is cut this long after so many steps are done. */
  readonly afterSteps: number
  readonly delayMs: number
}

const recordOf = (now: Status | undefined) => now?.problems.find(({ code }) => code === 'CHANGE')

/** Returns a line with the figures of the round. */
async function play(cluster: RunningCluster, change: Change, fault: Fault, expect: ExpectStatic): Promise<string> {
  const { testbed } = cluster
  const { victim, afterSteps, delayMs } = fault
  const command = await setUp(cluster, change)
  let loss: Promise<void> | undefined
  const typed = await cluster.type('alpha', command, output => {
    if (stepsDone(output) >= afterSteps) loss ??= sleep(delayMs).then(() => powerLoss(testbed, testbed.node(victim)))
  })
  expect(loss, typed.output).toBeDefined()
  await loss
  if (victim !== 'alpha' && typed.code !== 0) expect(typed.output).toContain(`tandem ${change.name}`)

  // While beta is replaced, alpha is the only node. If it dies too, the service can only come back with it.
  const isReplace = change.name.startsWith('node replace')
  if (!(isReplace && victim === 'alpha')) await cluster.untilServed()
  await cluster.boot(victim)
  // The new machine answers at the address of beta. Until it sends heartbeats, the restarted alpha cannot know that it runs nothing.
  const isBlocked = isReplace && victim === 'alpha' && (await status(testbed.node('beta'))) === undefined
  if (isBlocked)
    await untilStatus(testbed.node('alpha'), 'the refusal', now => /but it is alive/.test(now.groups[0]!.why!), 60_000)
  else await cluster.untilServed()

  const members = isReplace ? ['alpha'] : ['alpha', 'beta']
  let views: Status[] = []
  const states = (): boolean[] => views.map(now => change.isNew(now, cluster))
  // If alpha dies before any other node knows of a push, it starts with its edited file, as after any reboot.
  const hasNotBegun = (): boolean => change.name === 'push' && views.every(now => recordOf(now) === undefined)
  await until('the same state on all nodes', 60_000, async () => {
    views = (await Promise.all(members.map(name => status(testbed.node(name))))).filter(now => now !== undefined)
    if (views.length < members.length) return false
    if (!views.every(now => members.every(name => peer(now, name).state === 'up'))) return false
    return new Set(states()).size === 1 || change.name === 'key rotate' || hasNotBegun()
  }).catch(error => expect.fail(`${error.message}\n${typed.output}\n${JSON.stringify(views)}`))
  const state = states().every(Boolean) ? 'new' : states().some(Boolean) ? 'mixed' : 'old'

  for (const now of views) {
    const record = recordOf(now)
    const own = change.isNew(now, cluster) ? 'new' : 'old'
    if (record) expect(record.fix).toContain(`tandem ${change.name}`)
    if (record) expect(record.text).toMatch(new RegExp(`finished: (.*; )?[^;]*${now.node}[^;]* in the ${own} state`))
    else if (state === 'mixed') expect(JSON.stringify(now.problems)).toContain('tandem push')
  }
  if (afterSteps > 0 && typed.code !== 0 && state !== 'new') expect(views.every(recordOf)).toBe(true)
  const lost = cluster.lostProbes()

  if (state !== 'new' || views.some(recordOf)) {
    const again = await cluster.type('alpha', command)
    expect(again.code, again.output).toBe(0)
  }
  const final = change.name === 'node add gamma' ? ['alpha', 'beta', 'gamma'] : ['alpha', 'beta']
  await cluster.untilWell(...final)
  await cluster.untilServed()
  for (const name of final) {
    const now = (await status(testbed.node(name)))!
    expect([change.isNew(now, cluster), recordOf(now)]).toEqual([true, undefined])
    for (const file of ['ha.cf', 'authkeys']) expect(cluster.read(name, file)).toBe(cluster.read('alpha', file))
  }
  expect(cluster.read('alpha', 'authkeys').split('sha256')).toHaveLength(2)
  if (isBlocked) return `${state} state, NO SERVICE until the command was typed again`
  expect(cluster.lostProbes(), 'probes lost while the change was finished').toBe(lost)
  if (victim !== 'alpha') expect(lost, 'probes lost although the node with the group lived').toBe(0)
  return `${state} state, outage ${(lost / 100).toFixed(2)} s`
}

const cases = changes.flatMap(change => change.victims.map(victim => ({ change, name: change.name, victim })))

const short = cases.filter(({ name, victim }) => name === 'push' && victim === 'alpha')

describe('a node dies during a change', needs(...forCluster), () => {
  test.for(isLong ? cases : short)(
    '$name: $victim dies',
    { timeout: 3_600_000 },
    async ({ change, victim }, { expect }) => {
      const random = seeded(`${change.name}: ${victim} dies`)
      const cluster = await openCluster()
      try {
        const faults = isLong ? [...(await stepTimesMs(cluster, change)).entries()] : [[1, 100] as const]
        for (let round = 0; round < rounds({ short: 1, long: 1 }); round++)
          for (const [afterSteps, stepMs] of faults) {
            const delayMs = Math.round(random() * stepMs)
            const what = `${change.name}: ${victim} dies ${delayMs} ms after step ${afterSteps}`
            const result = await play(cluster, change, { victim, afterSteps, delayMs }, expect).catch(
              (error: Error) => {
                expect.soft(error.stack, what).toBeUndefined()
                return `FAILED: ${error.message}\n${log(cluster.testbed.node('alpha'))}`
              },
            )
            console.log(`${what}: ${result}`)
          }
      } finally {
        await cluster.close()
      }
    },
  )
})
