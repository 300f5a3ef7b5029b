/** What tandem-gearman does with a real Nagios, gearmand and workers. The tests follow each other on one site. */
import { rmSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { Host } from '../../src/agents/base/host.ts'
import { drain, resumeChecks } from '../../src/agents/nagios/drain.ts'
import { readMainConfig } from '../../src/agents/nagios/mainConfig.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import { runner } from '../../src/system/runner.ts'
import { patienceMs, signal, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { forGearman, objects, openSite, type Seen, type Site } from './gearman/site.ts'

const services = {
  plain: "$USER1$/check_1 'printenv WHERE && [ -e be-slow ] && echo slow | tee is-slow && sleep 1.5 || true'",
  lines: String.raw`$USER1$/check_2 'printf "%s größer|a=1\nsecond\n" $$WHERE && exit 1'`,
  load: "$USER1$/check_load 'printenv WHERE'",
  shared: "$USER1$/check_and_notify 'printenv WHERE'",
  marked: "$USER1$/check_1 'printenv WHERE # stay here'",
  missing: "$USER1$/check_3 'printenv WHERE | grep -v worker || exit 127'",
}
const plan = { services, intervalS: 1, timeoutS: 6 }

describe('tandem-gearman', needs(...forGearman), () => {
  let site: Site
  beforeAll(async () => {
    site = await openSite(plan)
    site.startBridge('--local', 'stay here') // before Nagios: it must wait
    site.startGearmand()
    site.startWorker('worker')
    site.startNagios()
  })
  afterAll(() => site?.close())

  /** Waits for a new result of the service with this text in its output. */
  async function next(name: string, text: string): Promise<Seen> {
    const from = site.results().length
    const find = () => site.results().find((one, n) => n >= from && one.name === name && one.output.includes(text))
    await until(`"${text}" from ${name}`, 30_000, () => find() !== undefined, 100).catch(error => {
      throw new Error(`${error.message}\n${site.read('bridge.out')}${site.read('results').slice(-600)}`)
    })
    return find()!
  }
  async function order(...commands: string[]): Promise<void> {
    const from = site.read('nagios.log').length
    writeFileSync(`${site.dir}/nagios.cmd`, commands.map(command => `[1] ${command}\n`).join(''))
    await until('the command in the log', patienceMs, () => site.read('nagios.log').includes(commands.at(-1)!, from))
  }
  function reload(more: Record<string, string>): void {
    writeFileSync(`${site.dir}/objects.cfg`, objects(site.dir, { ...plan, services: { ...services, ...more } }))
    signal(site.pid('nagios'), 'SIGHUP')
  }

  test('a worker runs checks of services and hosts, and Nagios gets state, all lines and performance data', async () => {
    const [lines] = await Promise.all([next('lines', 'worker'), next('host', 'worker')])
    expect(lines).toMatchObject({ state: 'WARNING', output: expect.stringMatching(/^worker größer second\S* a=1$/) })
  })

  test('checks of this host stay here, and so do checks that a worker cannot start', async () => {
    await Promise.all([
      next('load', 'nagios'),
      next('shared', 'nagios'),
      next('marked', 'bridge'),
      next('missing', 'bridge'),
    ])
    expect(site.read('bridge.out')).toContain(`a worker cannot start ${site.dir}/plugins/check_3`)
  })

  test('Nagios itself runs notifications', async () => {
    rmSync(`${site.dir}/notified`, { force: true })
    await order('SEND_CUSTOM_SVC_NOTIFICATION;here;plain;2;admin;test')
    await until('the notification', patienceMs, () => site.read('notified') !== '')
    expect(site.read('notified')).toMatch(/^(nagios\n)+$/)
  })

  test('a stop answers the open checks, and leaves no job that would delay the drain of Nagios', async () => {
    // Only one forced check is open: a check that starts in the moment of the stop would be lost and repeated.
    await order('STOP_EXECUTING_SVC_CHECKS', 'STOP_EXECUTING_HOST_CHECKS')
    await until('no check on a worker', patienceMs, async () => (await site.onWorkers()) === 0)
    writeFileSync(`${site.dir}/be-slow`, '')
    await order('SCHEDULE_FORCED_SVC_CHECK;here;plain;1')
    await until('the slow check', patienceMs, () => site.read('is-slow') !== '')
    const result = next('plain', 'slow')
    expect(await site.end('bridge', 'SIGTERM')).toBe(0)
    await result
    await until('no running job', patienceMs, async () => (await site.onCore()) === 0)
    rmSync(`${site.dir}/be-slow`)
    await order('START_EXECUTING_SVC_CHECKS', 'START_EXECUTING_HOST_CHECKS')
    await next('plain', 'nagios')
    site.startBridge()
  })

  test('the drain of Nagios does not wait for the checks of a killed bridge', async () => {
    await next('plain', 'worker')
    rmSync(`${site.dir}/is-slow`)
    writeFileSync(`${site.dir}/be-slow`, '')
    await until('the slow check', patienceMs, () => site.read('is-slow') !== '')
    await site.end('bridge')
    rmSync(`${site.dir}/be-slow`)
    site.startBridge()
    const note = vi.fn()
    const host = { run: runner(`${site.dir}/agents`, monotonicClock), note } as unknown as Host
    const request = { resource: 'nagios', action: 'stop' } as const
    const config = readMainConfig(site.read('nagios.cfg'), `${site.dir}/nagios.cfg`)!
    expect(await drain(host, request, config)).toBe(true)
    const counted = await site.onCore()
    await resumeChecks(host, request, config, 'running')
    expect(note.mock.calls).toEqual([])
    expect(counted).toBeGreaterThan(0) // Nagios still counts the lost checks
    await next('plain', 'worker')
  })

  test('a check program that a reload of Nagios adds goes to the workers', async () => {
    reload({ added: "$USER1$/check_4 'printenv WHERE'" })
    await next('added', 'worker')
  })

  test('checks run here while gearmand is frozen', async () => {
    signal(site.pid('gearmand'), 'SIGSTOP')
    await until('the report', patienceMs, () => site.read('bridge.out').includes('gearmand does not answer (silent'))
    await next('plain', 'bridge')
    signal(site.pid('gearmand'), 'SIGCONT')
    await next('plain', 'worker')
  })

  test('workers that take no checks get no more of them', async () => {
    signal(-site.pid('worker'), 'SIGSTOP')
    try {
      await until('the report', patienceMs, () => site.read('bridge.out').includes('all workers are busy'))
      await next('plain', 'bridge')
      const waiting = await site.inQueue()
      for (let round = 0; round < 3; round++) await next('plain', 'bridge')
      expect(await site.inQueue()).toBe(waiting)
    } finally {
      signal(-site.pid('worker'), 'SIGCONT')
    }
    await next('plain', 'worker')
  })

  test('a worker with another key runs nothing, and no check times out', async () => {
    await site.end('worker')
    site.startWorker('stranger', 'other-key')
    await until('a refused job', patienceMs, () => site.read('stranger.out').includes('a job cannot be read'))
    await next('plain', 'bridge')
    await next('plain', 'bridge')
    expect(site.read('results')).not.toMatch(/stranger|timed out/i)
  })

  test('a check that really hangs is reported as timed out', async () => {
    await site.end('stranger')
    reload({ hangs: "$USER1$/check_5 'printenv WHERE | grep nagios || sleep 60'" })
    expect(await next('hangs', 'timed out')).toMatchObject({ state: 'CRITICAL' })
  })
})
