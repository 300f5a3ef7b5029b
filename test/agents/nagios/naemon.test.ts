/** Settings as Naemon 1.5 reads them (src/naemon/configuration.c), read by the real helper programs from real files. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { checkHealth, judgeHealth } from '../../../src/agents/nagios/health.ts'
import { loadMainConfig, type MainConfig } from '../../../src/agents/nagios/mainConfig.ts'
import { lackingPrograms, neededPrograms } from '../../../src/agents/nagios/programs.ts'
import { findWarnings } from '../../../src/agents/nagios/warnings.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import type { Ran } from '../../../src/system/ran.ts'
import { type RunRequest, runner } from '../../../src/system/runner.ts'

const root = realpathSync(mkdtempSync(`${tmpdir()}/tandem-naemon-`))
afterAll(() => rmSync(root, { recursive: true }))
const run = runner(`${root}/agents`, monotonicClock)
const host = { run: (request: RunRequest) => run({ ...request, timeoutMs: 60_000 }) } as unknown as Host
const request = { resource: 'naemon', action: 'monitor' } as const

async function load(config: string, on: Host = host): Promise<MainConfig> {
  const found = await loadMainConfig({ unit: 'naemon.service', config, name: 'naemon' }, 'naemon', on)
  if (isProblem(found)) throw new Error(found.problem)
  return found
}

/** Writes the files into a new folder, for which `@` stands. */
async function site(files: Readonly<Record<string, string>>): Promise<{ dir: string; config: MainConfig }> {
  const dir = mkdtempSync(`${root}/site-`)
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(`${dir}/${name}`), { recursive: true })
    writeFileSync(`${dir}/${name}`, text.replaceAll('@', dir))
  }
  return { dir, config: await load(`${dir}/naemon.cfg`) }
}

test.each([
  ['status_file=status.dat\n', 45, 'running'],
  ['status_file=status.dat\n', 200, 'unknown'],
  ['status_file=status.dat\nstatus_update_interval=10\n', 45, 'unknown'],
  ['status_file=status.dat\nstatus_update_interval=0\n', 9_000, 'running'],
  ['status_file=never.dat\nstatus_update_interval=0\n', 0, 'running'],
  ['status_file=/dev/null\nstatus_update_interval=10\n', 0, 'running'],
  ['status_update_interval=10\n', 0, 'running'],
])('%j with a status file that is %i s old: %s', async (text, ageS, status) => {
  const { dir, config } = await site({ 'naemon.cfg': text, 'status.dat': '' })
  const then = Date.now() / 1_000 - ageS
  utimesSync(`${dir}/status.dat`, then, then)
  expect((await checkHealth(host, request, config)).status).toBe(status)
})

const printed = (output: string): Ran => ({ ok: true, end: { by: 'exit', code: 0 }, output, command: 'perl' })

test('without a status file, a silent query socket still shows a hang', async () => {
  const { config } = await site({ 'naemon.cfg': 'status_file=/dev/null\n' })
  expect(judgeHealth(printed('status 9000\nsocket /q\necho heard\n'), config).status).toBe('running')
  expect(judgeHealth(printed('status 9000\nsocket /q\necho silent\n'), config).why).toContain('it hangs')
})

test('the packaged Naemon has its files in /var/lib/naemon, wherever the command file is', async () => {
  const text = 'command_file=/srv/naemon.cmd\nretain_state_information=1\n'
  expect(await load('/etc/naemon/naemon.cfg', { run: async () => printed(text) } as unknown as Host)).toMatchObject({
    statusFile: '/var/lib/naemon/status.dat',
    stateFile: '/var/lib/naemon/retention.dat',
    commandFile: '/srv/naemon.cmd',
    querySockets: expect.arrayContaining(['/var/lib/naemon/naemon.qh']),
  })
})

test('included files count at their place, and their paths begin at the main file', async () => {
  const { dir, config } = await site({
    'naemon.cfg': 'status_update_interval=10\ninclude_dir=conf.d\nnotification_timeout=7\n#include_file=old.cfg\n',
    'conf.d/a.cfg': 'status_file=s.dat\nstatus_update_interval=0\nnotification_timeout=99\ninclude_file=more/b.txt\n',
    'conf.d/.hidden.cfg': 'retention_update_interval=2\n',
    'conf.d/a.cfg.dpkg-old': 'retention_update_interval=3\n',
    'conf.d/below/c.cfg': 'retention_update_interval=4\n',
    'old.cfg': 'retention_update_interval=5\n',
    'more/b.txt': 'config_rel_path=@/var\nquery_socket=\\\n  q\ninclude_file=@/naemon.cfg\n',
  })
  expect(config).toMatchObject({
    statusFile: `${dir}/s.dat`,
    statusEveryMs: undefined,
    notificationTimeoutMs: 7_000,
    saveEveryMin: 60,
    querySockets: [`${dir}/var/q`],
  })
})

test('a module that an included file loads must be there', async () => {
  const { dir, config } = await site({
    'naemon.cfg': 'status_file=s\ninclude_dir=module-conf.d\n',
    'module-conf.d/gearman.cfg': 'broker_module=/lib/mod_gearman.o config=/etc/x\nbroker_module=lib/live.so /run/l\n',
  })
  const lacking = lackingPrograms(await neededPrograms(host, { resource: 'naemon' }, config.path))
  const loads = `${dir}/module-conf.d/gearman.cfg loads it as a broker module; install it on this node`
  expect(lacking).toEqual([
    { level: 'error', text: `/lib/mod_gearman.o is not installed; ${loads}` },
    { level: 'error', text: `${dir}/lib/live.so is not installed; ${loads}` },
  ])
})

test('warnings judge the objects of included files, and temp_file only for Nagios', async () => {
  const { dir, config } = await site({
    'naemon.cfg': 'status_file=s\ncommand_file=c\ntemp_file=/tmp/t\ninclude_file=ha.cfg\n',
    'ha.cfg':
      'retain_state_information=1\nstate_retention_file=disk/r\nretention_update_interval=1\nretained_scheduling_randomize_window=5\ncfg_dir=objects\n',
    'objects/a.cfg':
      'define command {\ncommand_name mail\ncommand_line /bin/mail\n}\ndefine contact {\nhost_notification_commands mail\n}\n',
  })
  const context = { resource: 'naemon', movingFolders: [`${dir}/disk`] } as unknown as BindContext
  const texts = async (isNaemon: boolean): Promise<string[]> =>
    (await findWarnings(host, context, config, { isNaemon, objects: 'written' })).map(({ text }) => text)
  const untold = expect.stringContaining('command mail does not call told')
  expect(await texts(true)).toEqual([untold])
  expect(await texts(false)).toEqual([expect.stringContaining('the temporary file'), untold])
})
