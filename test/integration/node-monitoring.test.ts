/** What monitoring systems read from running nodes: the plugin for Nagios as its user runs it, and the metrics file. */
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import type { Verb } from '../../src/protocol/requests.ts'
import { peek } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  calls,
  configure,
  killAll,
  launcher,
  logFromNow,
  patienceMs,
  quickPair,
  runIn,
  startNodes,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, testbed, useNodes } from './useNodes.ts'

const haresources = 'alpha svc::web\n'

useNodes()
beforeAll(async () => {
  await startNodes(testbed, testbed.nodes.values(), { haCf: quickPair, haresources })
  for (const dir of [testbed.dir, alpha.host.dir]) chmodSync(dir, 0o755)
})

async function reload(more = ''): Promise<void> {
  configure(alpha, { haCf: `${quickPair}status_group daemon\n${more}`, haresources })
  expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
}

/** The user `daemon`, which exists on every Debian. */
const member = { uid: 1, gid: 1, encoding: 'utf8' } as const
const asMember = (words: string) =>
  spawnSync(launcher(testbed, 'tandem'), ['--run-dir', alpha.runDir, ...words.split(' ')], member)

/** Runs the plugin without root rights, as Nagios does. */
function plugin(): { readonly code: number | null; readonly out: string } {
  const { status, stdout } = asMember('status --plugin')
  return { code: status, out: stdout }
}

test('the plugin works for a user of status_group, and tells others what is missing', async () => {
  expect(plugin()).toEqual({ code: 3, out: expect.stringMatching(/^TANDEM UNKNOWN - .* write "status_group GROUP"/) })
  await reload()
  await until('the plugin', patienceMs, () => plugin().code === 0)
  expect(plugin().out).toMatch(/^TANDEM OK - all well: svc::web runs on alpha \| nodes_heard=2;/)
})

test('a member of status_group can read, and can change nothing', async () => {
  await reload()
  await until('the plugin', patienceMs, () => plugin().code === 0)
  for (const words of ['status', 'history', 'explain svc::web']) expect(asMember(words).status, words).toBe(0)
  for (const words of ['standby', 'move svc::web --to beta', 'stop svc::web --reason x', 'reload', 'alert test'])
    expect(asMember(words), words).toMatchObject({ status: 4, stderr: expect.stringContaining('no permission') })

  // The member need not use the command, and may write to the socket that it can open.
  const [reason, id] = ['test', '1']
  const changing: Record<
    Exclude<Verb, 'status' | 'overview' | 'parameter' | 'model' | 'timing' | 'records'>,
    object
  > = {
    order: { order: { verb: 'standby' }, wait: false, timeoutMs: 0 },
    'go-alone': { name: 'r0' },
    'fence-peer': { env: {} },
    reload: {},
    'reload-result': { id },
    'reload-undo': { id, why: reason },
    'reload-plan': {},
    'alert-test': {},
    'fence-test': {},
    'fence-off': { node: 'beta', reason },
    'fence-prove': { node: 'beta' },
    drill: { step: 'run' },
  }
  const send = `const socket = net.connect(process.argv[1]); socket.write(process.argv[2] + '\\n'); socket.pipe(process.stdout)`
  for (const [verb, fields] of Object.entries(changing)) {
    const words = ['-e', send, join(alpha.runDir, 'monitor.sock'), JSON.stringify({ verb, ...fields })]
    const { stdout } = spawnSync(process.execPath, words, member)
    expect(JSON.parse(stdout), verb).toMatchObject({ code: 4, text: expect.stringContaining('read-only') })
  }
  expect(calls(alpha)).toEqual(['start web'])
})

test('the metrics are in the file that ha.cf names, and a full disk causes one warning and nothing else', async () => {
  const folder = join(alpha.host.dir, 'metrics')
  mkdirSync(folder)
  await reload(`metrics ${folder}/tandem.prom\n`)
  await until('the metrics', patienceMs, () => peek(`${folder}/tandem.prom`) !== undefined)
  expect(readFileSync(`${folder}/tandem.prom`, 'utf8')).toMatch(
    /^tandem_group_active\{.*group="svc::web",node="alpha"\} 1$/m,
  )

  const full = join(alpha.host.dir, 'full')
  mkdirSync(full)
  const fill = `mount -t tmpfs -o size=4k tmpfs ${full} && echo x >${full}/rest`
  await runIn(alpha.host, ['sh', '-c', fill])
  const since = logFromNow(alpha)
  await reload(`metrics ${full}/tandem.prom\n`)
  const { state, problems } = await untilStatus(alpha, 'the warning', seen =>
    seen.problems.some(({ code }) => code === 'METRICS'),
  )
  expect(state).toBe('ok')
  expect(problems.find(({ code }) => code === 'METRICS')!.text).toMatch(/^the metrics cannot be written: ENOSPC/)
  await expect.poll(() => since().match(/WARN: the metrics cannot be written/g) ?? []).toHaveLength(1)
  expect(readdirSync(folder)).toEqual([]) // an old file must not remain: its figures would never change
})

test('without its daemon the node is CRITICAL', async () => {
  await killAll(alpha)
  expect(plugin()).toEqual({ code: 2, out: expect.stringMatching(/^TANDEM CRITICAL - the daemon is not running/) })
})

test('Nagios accepts the definitions of docs/tasks/watch.md', needs('nagios4-core'), () => {
  const text = readFileSync(new URL('../../docs/tasks/watch.md', import.meta.url), 'utf8')
  const [definitions] = /^ {4}define command[\s\S]*?(?=^\S)/m.exec(text)!
  const always = 'check_period 24x7\nnotification_period 24x7\nmax_check_attempts 3\ncontacts me\n'
  const objects = `define timeperiod {\ntimeperiod_name 24x7\nalias always\nmonday 00:00-24:00\n}
define contact {\ncontact_name me\nhost_notification_period 24x7\nservice_notification_period 24x7
host_notification_commands check_tandem\nservice_notification_commands check_tandem\n}
define host {\nhost_name alpha\naddress 10.0.0.1\n${always}}
define host {\nhost_name beta\naddress 10.0.0.2\n${always}}
define service {\nname generic-service\nregister 0\n${always}}\n`
  writeFileSync(join(testbed.dir, 'objects.cfg'), objects + definitions)
  const files = `cfg_file=${testbed.dir}/objects.cfg\nlog_file=${testbed.dir}/nagios.log\ncheck_result_path=${testbed.dir}\n`
  writeFileSync(join(testbed.dir, 'nagios.cfg'), `${files}nagios_user=root\nnagios_group=root\n`)
  const { stdout } = spawnSync('nagios4', ['-v', join(testbed.dir, 'nagios.cfg')], { encoding: 'utf8' })
  expect(stdout).toContain('Checked 2 services.')
  expect(stdout).toMatch(/^Total Errors: +0$/m)
})
