/** A host or a database gets its backup. Afterwards no confirmed row may be missing, unless the scene has given it up. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { log, powerOn, untilStatus } from '../../integration/nodeTestbed.ts'
import { until } from '../course.ts'
import { startServer, writeHosts } from '../member.ts'
import { typeOn } from '../wholePair.ts'
import { backUpAll, restoreDatabase, restoreHost, switchOff } from './backups.ts'
import { killDatabase, shutDown } from './faults.ts'
import { moveAndCompare, primaryOf, type, untilRepaired } from './repairs.ts'
import { openSite, type Site } from './site.ts'

interface Stage {
  readonly site: Site
  readonly hasWitness: boolean
  /** The rows from the backup until now may be missing. */
  giveUp(): void
}

/** Resolves to true if the pair may need an order afterwards. */
type Scene = (stage: Stage) => Promise<true | undefined>

async function untilConfirms({ confirmed }: Site, server: number, rows = 5): Promise<void> {
  const sinceMs = Date.now()
  const count = (): number => confirmed.filter(row => row.server === server && row.sentMs > sinceMs).length
  await until(`${rows} rows from db${server}`, async () => count() >= rows, 120_000)
}

async function restore(site: Site, names: readonly string[], withoutState = false, alsoOff: readonly string[] = []) {
  const boots = await Promise.all([...names, ...alsoOff].map(name => switchOff(site, name)))
  for (const name of names) restoreHost(site, name, withoutState)
  for (const boot of boots) await boot()
}

const untilInvalid = ({ testbed }: Site, node: string) =>
  untilStatus(
    testbed.node(node),
    'the invalid copy',
    seen => seen.groups[0]?.invalidOn?.includes(node) === true,
    90_000,
  )

const rowsSince = ({ confirmed }: Site, atMs: number): number => confirmed.filter(row => row.atMs > atMs).length

const states = [
  ['', false],
  [', and its state is deleted', true],
] as const

export const restoreScenes: Readonly<Record<string, Scene>> = {
  ...Object.fromEntries(
    states.flatMap(([words, withoutState]): [string, Scene][] => [
      [`the replica gets its backup${words}`, async ({ site }) => void (await restore(site, ['db2'], withoutState))],
      [
        `the primary gets its backup, and boots at once${words}`,
        async ({ site, hasWitness }) => {
          await restore(site, ['db1'], withoutState)
          return (withoutState && !hasWitness) || undefined
        },
      ],
      [
        `after a blackout, the primary gets its backup${words}`,
        async ({ site, hasWitness }) => {
          await restore(site, ['db1'], withoutState, ['db2'])
          return (withoutState && !hasWitness) || undefined
        },
      ],
    ]),
  ),

  async 'the replica is shut down, and the restored primary confirms more rows than it has lost'({ site, giveUp }) {
    const [db1, db2] = site.machines
    db2!.holds++
    await shutDown(db2!)
    const boot = await switchOff(site, 'db2')
    db2!.holds--
    const bootFirst = await switchOff(site, 'db1')
    restoreHost(site, 'db1')
    giveUp()
    const lost = rowsSince(site, 0)
    await bootFirst()
    await untilStatus(db1!.node, 'the death of db2', seen => seen.nodes.some(({ state }) => state === 'dead'), 90_000)
    await type(site, { on: 'db1', command: 'tandem takeover all --accept-lost-nodes --reason WHY' })
    await untilConfirms(site, 1, lost)
    await boot()
    return undefined
  },

  async 'an order takes the group back to the backup of the replica'({ site, giveUp }) {
    await restore(site, ['db2'])
    await untilInvalid(site, 'db2')
    const out = await type(site, { on: 'db2', command: 'tandem takeover all --accept-stale-disk --reason WHY' })
    assert.match(out, /this gives up all confirmed writes/)
    await untilConfirms(site, 2, 1)
    giveUp()
    return undefined
  },

  async 'both nodes get their backups'({ site, hasWitness, giveUp }) {
    // Without a witness no host knows better, and the manual says to delete one state.
    const boots = await Promise.all(['db1', 'db2'].map(name => switchOff(site, name)))
    restoreHost(site, 'db1', !hasWitness)
    restoreHost(site, 'db2')
    giveUp()
    for (const boot of boots) await boot()
    return true
  },

  async 'in maintenance, only the database of the primary is restored, and it passes its replica'({ site, giveUp }) {
    const [db1, db2] = site.machines
    await type(site, { on: 'db1', command: 'tandem maintenance on --reason WHY' })
    for (const one of [db2!, db1!]) {
      one.holds++
      await killDatabase(one)
    }
    restoreDatabase(db1!)
    giveUp()
    await startServer(db1!)
    // At once, so that no check sees the lower numbers.
    const rows = Array.from(
      { length: rowsSince(site, 0) },
      (_, at) => `INSERT INTO app.t VALUES (-${at + 1}, 'by hand')`,
    )
    await db1!.server.run('SET GLOBAL read_only = OFF', ...rows)
    for (const one of [db2!, db1!]) one.holds--
    await sleep(5_000)
    await type(site, { on: 'db1', command: 'tandem maintenance off' })
    await sleep(10_000)
    await typeOn(site, 'db2', 'tandem takeover all')
    assert.equal((await primaryOf(site)).node.name, 'db1', 'the node that serves after an order to move')
    return undefined
  },

  async 'both nodes are shut down, only the datadir of the primary is put back, and an order chooses it'({
    site,
    giveUp,
  }) {
    const boots = []
    for (const one of site.machines.toReversed()) {
      one.holds++
      await shutDown(one)
      boots.push(await switchOff(site, one.node.name))
      one.holds--
    }
    restoreDatabase(site.machines[0]!)
    giveUp()
    const [atMs, lost] = [Date.now(), rowsSince(site, 0)]
    await boots[1]!()
    await untilInvalid(site, 'db1')
    await boots[0]!()
    await untilStatus(site.testbed.node('db2'), 'the invalid copy', seen => !!seen.groups[0]?.invalidOn?.length, 90_000)
    if (rowsSince(site, atMs) > 0) assert.equal(site.confirmed.at(-1)!.server, 2, 'the server that has confirmed rows')
    await type(site, { on: 'db1', command: 'tandem takeover all --accept-stale-disk --reason WHY' })
    await untilConfirms(site, 1, 1)
    giveUp()
    await untilConfirms(site, 1, lost)
    return undefined
  },

  async 'after a blackout, the primary gets a datadir without databases, and no order chooses it'({ site }) {
    const [db1] = site.machines
    const boots = await Promise.all(['db1', 'db2'].map(name => switchOff(site, name)))
    restoreDatabase(db1!)
    rmSync(join(db1!.server.dir, 'data/tandem-count'))
    await powerOn(db1!.node)
    await writeHosts(site.testbed, db1!.node)
    await site.testbed.heal('db1')
    await startServer(db1!)
    await db1!.server.force('SET sql_log_bin = 0', 'DROP DATABASE app')
    await switchOff(site, 'db1').then(boot => boot())
    await boots[0]!()
    await untilStatus(db1!.node, 'the empty copy', seen => /not complete/.test(JSON.stringify(seen.groups)), 90_000)
    const { code, out } = await typeOn(site, 'db1', 'tandem takeover all --accept-lost-nodes --reason test')
    assert.equal(code, 4, out)
    await boots[1]!()
    return true
  },

  async 'after a blackout, only the datadir of the primary is put back'({ site }) {
    const boots = await Promise.all(['db1', 'db2'].map(name => switchOff(site, name)))
    restoreDatabase(site.machines[0]!)
    for (const boot of boots) await boot()
    return undefined
  },

  async 'only the database of the primary is restored, and its replica takes over'({ site }) {
    const [db1] = site.machines
    db1!.holds++
    await killDatabase(db1!)
    restoreDatabase(db1!)
    db1!.holds--
    return undefined
  },

  async 'only the database of a former primary is restored, and would skip its own transactions'({ site }) {
    const [db1] = site.machines
    await type(site, { on: 'db2', command: 'tandem takeover all' })
    await untilConfirms(site, 2)
    await type(site, { on: 'db2', command: 'tandem maintenance on --reason WHY' })
    db1!.holds++
    await killDatabase(db1!)
    restoreDatabase(db1!)
    await startServer(db1!)
    db1!.holds--
    const strict = (is: string) => db1!.server.run(`/*M! SET GLOBAL gtid_strict_mode = ${is} */`)
    await strict('OFF')
    await type(site, { on: 'db2', command: 'tandem maintenance off' })
    await sleep(8_000)
    await strict('ON')
    return undefined
  },
}

export async function playRestore(scene: Scene, hasWitness: boolean, print: (line: string) => void): Promise<void> {
  const site = await openSite(hasWitness)
  try {
    await untilConfirms(site, 1)
    const backupMs = await backUpAll(site)
    let givenUpMs = 0
    const mayNeedOrder = await scene({ site, hasWitness, giveUp: () => (givenUpMs = Date.now()) })
    // The statuses must have noticed the last fault.
    await sleep(5_000)
    const { orders, copies } = await untilRepaired(site)
    print(`orders: ${orders.map(({ on, command }) => `${on}# ${command}`).join() || 'none'}; new copies: ${copies}`)
    if (!mayNeedOrder) assert.deepEqual(orders, [])
    const owed = site.confirmed.filter(({ atMs, sentMs }) => atMs < backupMs || sentMs > givenUpMs)
    const there = await moveAndCompare(site)
    assert.equal(owed.filter(({ id }) => !there.has(id)).length, 0, `the lost ones of ${owed.length} rows`)
    assert.deepEqual(site.errors, [])
  } catch (error) {
    for (const node of site.testbed.nodes.values()) print(log(node).split('\n').slice(-50).join('\n'))
    throw error
  } finally {
    await site.close()
  }
}
