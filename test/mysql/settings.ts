/** Plays settings on one pair of real servers: no confirmed row is lost, or `status` had refused to promise. */
import assert from 'node:assert/strict'
import { afterAll, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { ensureOk, openPair, swapRoles, type TestPair, untilEqual } from './course.ts'
import { filterUpgrade } from './filterUpgrade.ts'
import { harmless, settingsOf, usualName } from './inventory.ts'
import type { AgentNode } from './pair.ts'
import { type Change, type Play, plays } from './plays.ts'
import { inDialect, isMysql } from './products.ts'
import type { Server } from './server.ts'
import {
  crash,
  newTables,
  problemsIn,
  rebuild,
  reports,
  restart,
  restoreByHand,
  rowsOn,
  stateOf,
  tidy,
  typeCures,
  untilDrained,
  untilSettled,
  write,
} from './settingSteps.ts'
import { stories } from './settingStories.ts'
import { withLines } from './variations.ts'

const print = (line: string): void => console.log(`  ${line}`)

/** Declares the tests for one server. They share a pair, which is replaced only after a failure. */
export function settingTests(server: string, words: readonly string[]): void {
  const own = plays.filter(({ only }) => only?.test(server) !== false)
  const told = stories.filter(({ only }) => only?.test(server) !== false)
  let shared: TestPair | undefined
  let known: readonly string[] = []
  const close = async (): Promise<void> => {
    await shared?.agentPair.close()
    shared = undefined
  }
  const onPair = (name: string, run: (pair: TestPair) => Promise<void>): void => {
    if (!words.some(word => name.includes(word))) return
    test(name, async () => {
      shared ??= await open()
      if (known.length === 0) known = await settingsOf(shared.primary.server)
      await run(shared).catch(async (error: unknown) => {
        await close()
        throw error
      })
    })
  }
  afterAll(close)
  onPair('each setting of the server is harmless or played', async () => {
    const played = known.filter(name => [...own, ...told].some(play => namesIn(play).includes(name)))
    print(`${known.length} settings, of which ${played.length} are played`)
    expect(known.filter(name => played.includes(name) === harmless.includes(name))).toEqual([])
  })
  for (const play of own) onPair(`setting: ${play.name}`, pair => perform(pair, play, known))
  for (const { name, run } of told) onPair(name, run)
  const onNodes = 'whole nodes: a filter from before the upgrade keeps its fail-over, and a later one needs a new copy'
  if (words.some(word => onNodes.includes(word))) test(onNodes, needs('root'), filterUpgrade)
}

/** Handshakes, and the certificate that MariaDB makes at each start, would take much of the time. */
const withoutTls = (server: Server): void => withLines(isMysql() ? "tls_version=''" : 'skip_ssl')(server)

async function open(): Promise<TestPair> {
  const pair = await openPair({ semi_sync_timeout: 20_000 }, 0, withoutTls)
  await pair.primary.server.run(
    'CREATE DATABASE other',
    ...newTables,
    "CREATE USER clerk@'%' IDENTIFIED BY 'clerk-secret'",
    `GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ${isMysql() ? 'SESSION_VARIABLES_ADMIN' : 'BINLOG ADMIN'} ON *.* TO clerk@'%'`,
  )
  await untilEqual(pair)
  return pair
}

const namesIn = ({ primary, replica, tries = [] }: Play): string[] =>
  [primary, replica]
    .flatMap(change => Object.keys({ ...change?.set, ...change?.options, ...change?.source }))
    .concat(tries)
    .map(name => (name === name.toUpperCase() ? usualName(name).toUpperCase() : usualName(name)))

/** Makes a change. Returns the statements that undo it, unless it needs a restart. */
async function apply(pair: TestPair, node: AgentNode, change: Change, known: readonly string[]): Promise<string[]> {
  const { server } = node
  const knownOf = <T>(all: Readonly<Record<string, T>> = {}, name = usualName): [string, T][] =>
    Object.entries(all).filter(([one]) => [...known, 'skip_log_bin', 'performance_schema'].includes(name(one)))
  const options = knownOf(change.options).map(([name, value]) => `--${name}${value && `=${value}`}`)
  if (options.length > 0) await restart(pair, node, options)
  const { server: uuid, position } = await stateOf(pair.primary)
  const last = Number(new RegExp(`${uuid}:[\\d:-]*?(\\d+)(,|$)`).exec(position)?.[1] ?? 0)
  const id = ({ name }: AgentNode): string => (name === 'alpha' ? '1' : '2')
  const fill = (text: string): string =>
    text
      .replace('$ID', id(pair.primary))
      .replace('$REPLICA_ID', id(pair.replica))
      .replace('$UUID', uuid)
      .replace('$NEXT', `${last + 1}-${last + 4}`)
  const variables = await server.root(session => session.query('SHOW GLOBAL VARIABLES'))
  const values = new Map(variables.map(row => [String(row['Variable_name']), String(row['Value'])]))
  const set = Object.entries(change.set ?? {}).filter(([name]) => values.has(inDialect(name)))
  const source = knownOf(change.source, name => usualName(name).toUpperCase())
  const changeSource = (at: 0 | 1): string[] =>
    source.length === 0 ? [] : [`CHANGE MASTER TO ${source.map(([name, both]) => `${name}=${both[at]}`).join(', ')}`]
  const statements = [...set.map(([name, value]) => `SET GLOBAL ${name}=${value}`), ...changeSource(0)].map(fill)
  const run = (change.run ?? []).map(fill)
  if (change.isRefused)
    await assert.rejects(server.run('STOP SLAVE', ...statements)).then(() => server.run('START SLAVE'))
  else if (node === pair.primary || change.isLive) await server.run(...statements, ...run)
  else {
    await server.run('STOP SLAVE')
    if (run.length > 0) await server.force(...run)
    await server.run(...statements, 'START SLAVE')
  }
  const literal = (value: string): string => (/^[\d.]+$/.test(value) ? value : `'${value}'`)
  const undone = set.filter(([name]) => !/read_only|gtid_purged/.test(name))
  return [...undone.map(([name]) => `SET GLOBAL ${name}=${literal(values.get(inDialect(name))!)}`), ...changeSource(1)]
}

async function perform(pair: TestPair, play: Play, known: readonly string[]): Promise<void> {
  const { primary, replica } = pair
  const undo = play.replica ? await apply(pair, replica, play.replica, known) : []
  await untilSettled(pair)
  if (play.primary) await apply(pair, primary, play.primary, known)
  await untilSettled(pair)
  await write(primary.server, play.session)
  if (play.afterwards) await primary.server.run(...play.afterwards)
  const confirmed = await rowsOn(primary)
  if (play.refused) await untilDrained(pair)
  const told = await reports(pair)

  await crash(primary)
  await replica.tend()
  const outcome = await replica.start()
  const kept = await rowsOn(replica)
  const missing = confirmed.filter(row => !kept.includes(row)).length
  print(
    `${play.name}: ${outcome.ok ? 'promoted' : 'refused'}; the replica lacks ${missing} of ${confirmed.length} rows`,
  )
  if (outcome.ok) assert.deepEqual(kept, confirmed, `confirmed rows are lost; status had said: ${told[1]!.ifDies}`)
  for (const report of told) {
    const said = `${report.lacking}\n${problemsIn(report)}`
    assert.equal(
      report.ifDies !== undefined,
      outcome.ok,
      `status was wrong: ${report.ifDies ?? said}; ${JSON.stringify(outcome)}`,
    )
    assert.match(said, play.refused ?? play.warns ?? /^undefined\n/)
  }
  assert.equal(outcome.ok, play.refused === undefined, JSON.stringify(outcome))

  await primary.server.start()
  if (outcome.ok) swapRoles(pair)
  else ensureOk(await primary.start(), 'the start of the former primary')
  if (play.replica?.options) await restart(pair, replica)
  else if (outcome.ok) await replica.server.run(...undo.filter(statement => statement.startsWith('SET')))
  else if (play.leavesGap) await typeCures(pair)
  else await replica.server.run('STOP SLAVE', ...undo)
  if (play.leavesGap)
    for (const report of await reports(pair)) {
      assert.equal(report.ifDies, undefined)
      assert.match(problemsIn(report), new RegExp(`^${replica.name} may lack .*tandem mysql reseed`, 'm'))
      assert.doesNotMatch(problemsIn(report), / can keep /)
    }
  if (!outcome.ok) await (play.leavesGap && !play.needsCopy ? restoreByHand(pair) : rebuild(pair))
  await tidy(pair)
}
