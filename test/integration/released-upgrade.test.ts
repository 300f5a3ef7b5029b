/** The upgrade from the real daemons of the latest release, and the way back. */
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import { chosen, needs } from '../needs.ts'
import { history as inHistory, latestRelease as release, withRelease } from '../released/releases.ts'
import { limitMs, order, playBadDay } from '../released/scenario.ts'
import {
  calls,
  ended,
  forgetCalls,
  group,
  logFromNow,
  type NodeTestbed,
  pidOf,
  powerLoss,
  restartBeat,
  restartManager,
  runs,
  startDaemon,
  switchOn,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

describe('after a bad day with the latest release', () => {
  const options = needs(inHistory(release))

  /** `RETELL=COMMIT` writes the files that test/released/stored.test.ts reads. */
  test('the state folder is kept as a fixture', needs(chosen(process.env['RETELL'] === release)), async () => {
    await playBadDay(withRelease(testbed, release), true)
    signal(pidOf(beta, 'tandemd')!, 'SIGUSR2')
    await ended(beta.daemon!)
    const folder = join('test/released/corpus', release, 'state')
    rmSync(folder, { recursive: true, force: true })
    cpSync(beta.stateDir, folder, { recursive: true })
  })

  test('the upgraded node knows all that it knew, and the newest data start first', options, async () => {
    const old = withRelease(testbed, release)
    await playBadDay(old)
    const history = (programs: NodeTestbed): unknown[] =>
      JSON.parse(order(programs, beta, 'history --format json --verbose --limit 1000')).records
    const before = history(old)
    rmSync(join(beta.host.dir, 'svc/db.up')) // the operator has stopped it by hand, to work on it
    forgetCalls(beta)
    const logged = logFromNow(beta)
    await restartManager(testbed, beta)
    await restartBeat(beta)
    await until('the end of initdead', limitMs, () => /node alpha: is dead/.test(logged()))
    const status = await untilStatus(beta, 'the upgrade', runs('svc::web', 'beta'), limitMs)
    expect(JSON.stringify(group(status, 'svc::db'))).toMatch(/maintenance/)
    expect(group(status, 'svc::extra').state).toBe('halted')
    expect(group(status, 'svc::weak').failedOn).toEqual(['beta'])
    expect(calls(beta).filter(call => /web|db|extra|weak/.test(call))).toEqual([])
    expect(history(testbed).slice(0, before.length)).toEqual(before)
    expect(logged()).not.toContain('state.json')

    await powerLoss(testbed, beta)
    await switchOn(testbed)
    forgetCalls(alpha)
    for (const node of [alpha, beta]) startDaemon(testbed, node)
    await untilStatus(alpha, 'the start on the newest data', runs('svc::web', 'beta'), limitMs)
    expect(calls(alpha)).not.toContain('start web')
  })

  test('a node that goes back to that release keeps its state', options, async () => {
    await playBadDay(testbed)
    const kept = (): Record<string, unknown> => JSON.parse(readFileSync(join(beta.stateDir, 'state.json'), 'utf8'))
    for (const node of [alpha, beta]) if (node.host.power !== undefined) await powerLoss(testbed, node)
    expect(kept()['newestData']).toContain('svc::web')
    await switchOn(testbed)
    forgetCalls(alpha)
    for (const node of [alpha, beta]) startDaemon(withRelease(testbed, release), node)
    const status = await untilStatus(beta, 'the start on the newest data', runs('svc::web', 'beta'), limitMs)
    expect(calls(alpha)).not.toContain('start web')
    expect(JSON.stringify(group(status, 'svc::db'))).toMatch(/maintenance/)
  })
})
