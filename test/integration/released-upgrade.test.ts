/** Upgrades from the real daemons of each release, and pairs of a node of the latest release with one of the present code. */
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import { lacksRelease, releases, withRelease } from '../released/releases.ts'
import { files, limitMs, order, playBadDay, timing } from '../released/scenario.ts'
import {
  calls,
  configure,
  ended,
  forgetCalls,
  group,
  hasAddress,
  logMark,
  type NodeLab,
  pidOf,
  powerLoss,
  runs,
  serves,
  startDaemon,
  switchOn,
  type TestNode,
  until,
  untilStatus,
  well,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

/** As `systemctl restart tandemd`: the resources and the heartbeat process run on. */
async function restartManager(programs: NodeLab, node: TestNode): Promise<void> {
  signal(pidOf(node, 'tandemd')!, 'SIGUSR2')
  await ended(node.daemon!)
  startDaemon(programs, node)
}

/** As `systemctl restart tandem-beat`. */
async function restartBeat(node: TestNode): Promise<void> {
  const old = pidOf(node, 'beat')!
  signal(old, 'SIGTERM')
  await until('the next heartbeat process', limitMs, () => (pidOf(node, 'beat') ?? old) !== old)
}

describe.each(releases.filter(release => !lacksRelease(release)))('after a bad day with %s', release => {
  /** `RETELL=COMMIT` writes the files that test/released/stored.test.ts reads. */
  test.runIf(process.env['RETELL'] === release)(
    'the state folder is kept as a fixture',
    async () => {
      await playBadDay(withRelease(lab, release), release !== releases[0])
      signal(pidOf(beta, 'tandemd')!, 'SIGUSR2')
      await ended(beta.daemon!)
      const folder = join('test/released/corpus', release, 'state')
      rmSync(folder, { recursive: true, force: true })
      cpSync(beta.stateDir, folder, { recursive: true })
    },
    180_000,
  )

  test('the upgraded node knows all that it knew, and the newest data start first', async () => {
    const old = withRelease(lab, release)
    await playBadDay(old)
    const history = (programs: NodeLab): unknown[] =>
      JSON.parse(order(programs, beta, 'history --format json --verbose --limit 1000')).records
    const before = history(old)
    rmSync(join(beta.host.dir, 'svc/db.up')) // the operator has stopped it by hand, to work on it
    forgetCalls(beta)
    const logged = logMark(beta)
    await restartManager(lab, beta)
    await restartBeat(beta)
    await until('the end of initdead', limitMs, () => /node alpha: is dead/.test(logged()))
    const status = await untilStatus(beta, 'the upgrade', runs('svc::web', 'beta'), limitMs)
    expect(JSON.stringify(group(status, 'svc::db'))).toMatch(/maintenance/)
    expect(group(status, 'svc::extra').state).toBe('halted')
    expect(group(status, 'svc::weak').failedOn).toEqual(['beta'])
    expect(calls(beta).filter(call => /web|db|extra|weak/.test(call))).toEqual([])
    expect(history(lab).slice(0, before.length)).toEqual(before)
    expect(logged()).not.toContain('state.json')

    await powerLoss(lab, beta)
    await switchOn(lab)
    forgetCalls(alpha)
    for (const node of [alpha, beta]) startDaemon(lab, node)
    await untilStatus(alpha, 'the start on the newest data', runs('svc::web', 'beta'), limitMs)
    expect(calls(alpha)).not.toContain('start web')
  }, 180_000)

  test('a node that goes back to that release keeps its state', async () => {
    await playBadDay(lab)
    const kept = (): Record<string, unknown> => JSON.parse(readFileSync(join(beta.stateDir, 'state.json'), 'utf8'))
    for (const node of [alpha, beta]) if (node.host.power !== undefined) await powerLoss(lab, node)
    expect(kept()['newestData']).toContain('svc::web')
    await switchOn(lab)
    forgetCalls(alpha)
    for (const node of [alpha, beta]) startDaemon(withRelease(lab, release), node)
    const status = await untilStatus(beta, 'the start on the newest data', runs('svc::web', 'beta'), limitMs)
    expect(calls(alpha)).not.toContain('start web')
    expect(JSON.stringify(group(status, 'svc::db'))).toMatch(/maintenance/)
  }, 180_000)
})

describe.skipIf(lacksRelease('d90248b0'))('with the latest release', () => {
  const address = '10.77.0.100'
  const pair = {
    haCf: files.haCf.replace(timing, 'keepalive 300ms\nwarntime 3s\ndeadtime 8s\ninitdead 20s\n'),
    haresources: `alpha name=web ${address}/24/eth0 svc::web\n`,
  }
  async function runsOnlyOn(holder: TestNode, other: TestNode): Promise<void> {
    for (const node of [holder, other]) await untilStatus(node, 'all well', well, limitMs)
    expect([serves(holder, 'web'), await hasAddress(holder, address)]).toEqual([true, true])
    expect([serves(other, 'web'), await hasAddress(other, address)]).toEqual([false, false])
  }

  test.each(['alpha', 'beta'])(
    'on %s alone, the pair moves its group both ways, and fails over both ways',
    async oldName => {
      const programs = (node: TestNode): NodeLab => (node.name === oldName ? withRelease(lab, 'd90248b0') : lab)
      for (const node of [alpha, beta]) configure(node, pair)
      for (const node of [alpha, beta]) startDaemon(programs(node), node)
      await runsOnlyOn(alpha, beta)
      const ways = [[alpha, beta] as const, [beta, alpha] as const]
      for (const [from, to] of ways) {
        order(programs(from), from, `move web --to ${to.name}`)
        await runsOnlyOn(to, from)
      }
      for (const [from, to] of ways) {
        await powerLoss(lab, from)
        await untilStatus(to, 'the take-over', runs('web', to.name), limitMs)
        await switchOn(lab)
        startDaemon(programs(from), from)
        await runsOnlyOn(to, from)
      }
    },
    180_000,
  )

  test('an upgrade in place, one process after the other, neither stops nor moves the group', async () => {
    const old = withRelease(lab, 'd90248b0')
    for (const node of [alpha, beta]) configure(node, pair)
    for (const node of [alpha, beta]) startDaemon(old, node)
    await runsOnlyOn(alpha, beta)
    for (const node of [alpha, beta]) {
      // The package has replaced the command, but the old daemon still runs.
      for (const line of ['status', 'explain web', 'history']) expect(order(lab, node, line)).toContain('web')
      await restartManager(lab, node)
      await runsOnlyOn(alpha, beta)
      await restartBeat(node)
      await runsOnlyOn(alpha, beta)
    }
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
    order(lab, beta, 'takeover')
    await runsOnlyOn(beta, alpha)
  }, 180_000)
})
