/** The health check of the nagios agent with a real Nagios: running, stopped by a signal, killed, and without a command file. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, mkdirSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Host } from '../../src/agents/base/host.ts'
import type { Seen } from '../../src/agents/base/results.ts'
import { checkHealth } from '../../src/agents/nagios/health.ts'
import { readMainConfig } from '../../src/agents/nagios/mainConfig.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import { runner } from '../../src/system/runner.ts'
import { needs } from '../needs.ts'
import { patienceMs, until } from './nodeTestbed.ts'

const program = '/usr/sbin/nagios4'

describe('the health check of a real Nagios', needs('nagios4-core'), () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-nagios-'))
  const host = { run: runner(join(dir, 'agents'), monotonicClock) } as unknown as Host
  const command = join(dir, 'rw', 'nagios.cmd')
  const text = `cfg_file=${dir}/objects.cfg
object_cache_file=${dir}/objects.cache
status_file=${dir}/status.dat
status_update_interval=2
log_file=${dir}/nagios.log
lock_file=${dir}/nagios.pid
temp_file=${dir}/nagios.tmp
temp_path=${dir}
check_result_path=${dir}/spool
state_retention_file=${dir}/retention.dat
query_socket=${dir}/rw/nagios.qh
command_file=${command}
check_external_commands=1
nagios_user=nagios
nagios_group=nagios
`
  const objects = `define command {
 command_name ok
 command_line /bin/true
}
define timeperiod {
 timeperiod_name always
 alias always
}
define contact {
 contact_name admin
 host_notifications_enabled 0
 service_notifications_enabled 0
 host_notification_period always
 service_notification_period always
 host_notification_options n
 service_notification_options n
 host_notification_commands ok
 service_notification_commands ok
}
define host {
 host_name here
 address 127.0.0.1
 max_check_attempts 1
 check_period always
 notification_period always
 contacts admin
 check_command ok
}
define service {
 host_name here
 service_description one
 max_check_attempts 1
 check_period always
 notification_period always
 contacts admin
 check_command ok
}
`
  let daemon: ChildProcess

  beforeAll(async () => {
    const [uid, gid] = ['-u', '-g'].map(what => Number(spawnSync('id', [what, 'nagios'], { encoding: 'utf8' }).stdout))
    chmodSync(dir, 0o755)
    for (const name of ['rw', 'spool']) mkdirSync(join(dir, name))
    for (const name of ['.', 'rw', 'spool']) chownSync(join(dir, name), uid!, gid!)
    writeFileSync(join(dir, 'nagios.cfg'), text)
    writeFileSync(join(dir, 'objects.cfg'), objects)
    daemon = spawn(program, [join(dir, 'nagios.cfg')], { stdio: 'ignore' })
    await until('the first answer of Nagios', 20_000, async () => (await check()).status === 'running')
  }, 30_000)
  afterAll(() => {
    daemon?.kill('SIGCONT')
    daemon?.kill('SIGKILL')
    rmSync(dir, { recursive: true, force: true })
  })

  const config = readMainConfig(text, join(dir, 'nagios.cfg'))!
  const check = (): Promise<Seen> => checkHealth(host, { resource: 'nagios', action: 'monitor' }, config)

  test('reports a healthy Nagios as running', async () => expect(await check()).toEqual({ status: 'running' }))

  test('reports a process that exists but does not answer', async () => {
    daemon.kill('SIGSTOP')
    const found = await check()
    daemon.kill('SIGCONT')
    expect(found).toEqual({
      status: 'unknown',
      why: `the daemon does not answer on ${dir}/rw/nagios.qh within 2 s: it hangs`,
    })
    await until('Nagios answers again', patienceMs, async () => (await check()).status === 'running')
  })

  test('reports a command file that is missing or not a pipe', async () => {
    renameSync(command, `${command}.away`)
    writeFileSync(command, '')
    expect((await check()).why).toBe(
      `${command} is not a pipe, so the daemon receives no commands until it is restarted`,
    )
    rmSync(command)
    expect((await check()).why).toBe(`${command} is missing, so the daemon receives no commands until it is restarted`)
    renameSync(`${command}.away`, command)
    expect((await check()).status).toBe('running')
  })

  test('reports an old status file, also without a query socket', async () => {
    const old = join(dir, 'old.dat')
    writeFileSync(old, '')
    utimesSync(old, Date.now() / 1000 - 60, Date.now() / 1000 - 60)
    const withoutSocket = { ...config, statusFile: old, querySockets: [] }
    const found = await checkHealth(host, { resource: 'nagios', action: 'monitor' }, withoutSocket)
    expect(found).toEqual({
      status: 'unknown',
      why: expect.stringMatching(/^the daemon has not written .* for 6\d s: it hangs$/),
    })
  })

  test('reports a killed Nagios although its files are new', async () => {
    const ended = new Promise(resolve => daemon.once('exit', resolve))
    daemon.kill('SIGKILL')
    await ended
    expect(await check()).toMatchObject({
      status: 'unknown',
      why: expect.stringMatching(/(closes|does not accept) connections to .*nagios\.qh/),
    })
  })
})
