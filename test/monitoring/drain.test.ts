/** The drain before the stop of a real Nagios: what it waits for, its limits, and that checks run again after each interruption. */
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { processesOf } from '../hosts/host.ts'
import { peek, signal } from '../hosts/shell.ts'
import {
  logFromNow,
  patienceMs,
  pidOf,
  powerLoss,
  runIn,
  startDaemon,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { forNagios, type NagiosPair, openNagiosPair, pairHaCf } from './nagiosPair.ts'

const stopTimeoutMs = 24_000
const longestDrainMs = stopTimeoutMs / 4
/** Longer than any test: the stop kills this mailer. */
const foreverMs = 600_000

describe('a real Nagios under Tandem', { ...needs(...forNagios), timeout: 120_000 }, () => {
  let pair: NagiosPair
  let active: TestNode
  beforeAll(async () => {
    pair = await openNagiosPair(async testbed => ({
      haCf: `${pairHaCf.replace('deadtime 2s', 'deadtime 3s')}ping ${await testbed.gateway()}\n`,
      agentsIni: `[nagios]\nstop_timeout = ${stopTimeoutMs / 1_000}s\nmonitor_interval = 2s\n`,
    }))
    active = pair.testbed.node('alpha')
  }, 120_000)
  afterAll(() => pair?.testbed.close())

  const inVar = (name: string): string => join(pair.disk, 'var', name)
  const saved = (): string => peek(inVar('retention.dat')) ?? ''
  const stopBeganMs = (node: TestNode): number => Number(peek(join(node.host.dir, 'stopped')))
  const command = (text: string): void => appendFileSync(inVar('rw/nagios.cmd'), `[0] ${text}\n`)
  const pidsOf = (pattern: RegExp): number[] =>
    processesOf(active.host).flatMap(({ pid, command }) => (pattern.test(command) ? pid : []))

  async function beginMail(takesMs: number): Promise<number> {
    pair.events.setMailerDelay(takesMs)
    const event = pair.events.next()
    await until('the beginning of the mail', patienceMs, () => pair.events.isBegun(event))
    pair.events.setMailerDelay(0)
    return event
  }

  async function arrives(): Promise<void> {
    active = pair.other(active)
    await pair.untilRuns(active)
  }

  async function move(): Promise<void> {
    expect(await type(pair.other(active), 'takeover')).toMatchObject({ code: 0 })
    await arrives()
  }

  /** Begins a move that waits for a mail, and returns when the saved state says that checks are off. */
  async function beginDrain(): Promise<void> {
    await beginMail(foreverMs)
    void type(pair.other(active), 'takeover')
    await until('the drain', patienceMs, () => /^active_service_checks_enabled=0$/m.test(saved()))
  }

  /** Only a check can notice the new event. */
  async function expectChecks(): Promise<void> {
    await beginMail(0)
    await until('the end of the drain', patienceMs, () => !existsSync(inVar('retention.dat.drain')))
  }

  test('with the files of the recipe, no node has a warning about Nagios', needs('long form'), async () => {
    for (const node of pair.testbed.nodes.values()) {
      const { resources } = await checkLive(node)
      expect(resources.find(({ resource }) => resource === 'nagios')!.findings).toEqual([])
      expect(JSON.stringify((await status(node))!.problems)).not.toContain('nagios')
    }
  })

  async function checkLive({ host, configDir, runDir }: TestNode) {
    const words = ['--run-dir', runDir, 'check', '--config-dir', configDir, '--live', '--no-ssh', '--format', 'json']
    const program = [process.execPath, join(pair.testbed.dist, 'tandem.cjs'), ...words]
    const output = await runIn(host, ['sh', '-c', '"$@" || :', 'sh', ...program])
    return (JSON.parse(output) as { live: { resources: { resource: string; findings: unknown[] }[] } }).live
  }

  test('status and check --live name a bad setting, until it is corrected', async () => {
    const path = join(pair.disk, 'etc/nagios.cfg')
    const good = readFileSync(path, 'utf8')
    appendFileSync(path, 'retention_update_interval=60\n')
    const fix = 'write retention_update_interval=1 in /etc/nagios4/nagios.cfg'
    await untilStatus(active, 'the warning', ({ problems }) => problems.some(one => one.fix === fix), patienceMs)
    expect((await type(active, 'status', '-v')).out).toContain(`fix: ${fix}`)
    if (isLong) expect(JSON.stringify(await checkLive(active))).toContain(fix)
    writeFileSync(path, good)
    await untilStatus(active, 'no warning', ({ problems }) => !problems.some(one => one.fix === fix), patienceMs)
  })

  test(`a stop waits for a mail${isLong ? ' and at most 3 s longer' : ''}, and leaves the switches as the administrator has set them`, async () => {
    command('STOP_EXECUTING_HOST_CHECKS')
    const event = await beginMail(1_500)
    const [was, since] = [active, logFromNow(active)]
    await move()
    const waitedMs = stopBeganMs(was) - (pair.events.sentAtMs(event) ?? Number.NaN)
    console.log(`the stop began ${waitedMs} ms after the end of the mail`)
    expect(waitedMs).toBeGreaterThan(0)
    expect(since(), 'the drain has ended by itself, not at its limit').not.toContain('may cut off a notification')
    if (isLong) expect(waitedMs).toBeLessThan(3_000)
    expect(saved()).toMatch(/^active_service_checks_enabled=1$/m)
    expect(saved()).toMatch(/^modified_service_attributes=0$/m)
    expect(saved()).toMatch(/^active_host_checks_enabled=0$/m)
  })

  test('after a power loss in a drain, the other node checks', async () => {
    await beginDrain()
    const [was, since] = [active, logFromNow(pair.other(active))]
    await powerLoss(pair.testbed, was)
    await arrives()
    await expectChecks()
    expect(since()).toContain('nagios: switched the checks on again, because the last stop was interrupted')
    await pair.reboot(was)
  })

  test('a node that is cut off ends its drain within deadtime', async () => {
    await beginDrain()
    const [was, since, cutAtMs] = [active, logFromNow(active), Date.now()]
    await pair.testbed.cut(was.name)
    await until('the stop', patienceMs, () => stopBeganMs(was) > cutAtMs)
    console.log(`the stop began ${stopBeganMs(was) - cutAtMs} ms after the cut`)
    expect(since()).toContain('because this node is cut off')
    expect(stopBeganMs(was) - cutAtMs).toBeLessThan(3_000) // deadtime
    await arrives()
    await pair.testbed.heal(was.name)
    await untilStatus(was, 'the return', ({ state }) => state === 'ok', patienceMs)
  })

  test('a mail that never ends delays the stop by a quarter of stop_timeout', needs('long form'), async () => {
    await beginMail(foreverMs)
    const [was, since, orderedAtMs] = [active, logFromNow(active), Date.now()]
    await move()
    expect(stopBeganMs(was) - orderedAtMs).toBeGreaterThan(longestDrainMs)
    expect(since()).toContain(`because checks or notifications still run after ${longestDrainMs / 1_000} s`)
    expect((await status(was))!.problems.map(({ text }) => text).join()).not.toMatch(
      /took ([6-9]|\d\d)[.\d]* s to stop/,
    )
    await expectChecks()
  })

  test('a daemon that stands still is stopped within stop_timeout', needs('long form'), async () => {
    await runIn(active.host, ['/usr/local/sbin/systemctl', 'freeze', 'nagios4'])
    const [since, orderedAtMs] = [logFromNow(active), Date.now()]
    await move()
    expect(Date.now() - orderedAtMs).toBeLessThan(stopTimeoutMs)
    expect(since()).toContain('because the daemon does not react within 5 s')
    await expectChecks()
  })

  test.each([
    ['tandemd', false],
    ['tandemd and its drain', true],
  ])('after a kill of %s in a drain, the daemon checks again', needs('long form'), async (_, killsDrain) => {
    await beginDrain()
    const drains = killsDrain ? pidsOf(/^\S*perl .* drain /s) : []
    expect(drains).toHaveLength(killsDrain ? 1 : 0)
    for (const pid of [pidOf(active, 'tandemd')!, ...drains]) signal(pid, 'SIGKILL')
    if (!killsDrain) await until('checks', patienceMs, () => /^active_service_checks_enabled=1$/m.test(saved()))
    const since = logFromNow(active)
    startDaemon(pair.testbed, active)
    if (killsDrain) await until('checks', patienceMs, () => since().includes('switched the checks on again'))
    await arrives()
    await expectChecks()
  })

  test('if the stop fails, the daemon checks again', needs('long form'), async () => {
    const fails = join(active.host.dir, 'stop-fails')
    writeFileSync(fails, '')
    expect((await type(pair.other(active), 'takeover')).code).not.toBe(0)
    await expectChecks()
    rmSync(fails)
  })
})
