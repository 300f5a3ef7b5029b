/** Which programs and modules a core needs, read by the real Perl program from files in the format of Nagios 4.4. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterAll, expect, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import { lackingPrograms, neededPrograms } from '../../../src/agents/nagios/programs.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { runner } from '../../../src/system/runner.ts'

const dir = realpathSync(mkdtempSync(`${tmpdir()}/tandem-programs-`))
afterAll(() => rmSync(dir, { recursive: true }))
const host = { run: runner(`${dir}/agents`, monotonicClock) } as unknown as Host

const define = (kind: string, ...lines: string[]): string => `define ${kind} {\n\t${lines.join('\n\t')}\n\t}\n\n`
const command = (name: string, line: string): string =>
  define('command', `command_name\t${name}`, `command_line\t${line}`)

function needed(objects: string, main = '', movingFolders: string[] = []) {
  writeFileSync(`${dir}/nagios.cfg`, `resource_file=resource.cfg\nobject_cache_file=${dir}/objects.cache\n${main}`)
  writeFileSync(`${dir}/resource.cfg`, `$USER1$=/plugins\n#$USER1$=/old\n$USER3$=/secret\n`)
  writeFileSync(`${dir}/objects.cache`, objects)
  return neededPrograms(host, { resource: 'nagios', movingFolders }, `${dir}/nagios.cfg`)
}
const usedOnce = (line: string): string => command('one', line) + define('service', 'check_command\tone!1!/2')

test.each([
  ['$USER1$/check_disk -p /var -P $USER3$', ['/plugins/check_disk']],
  [`'$USER1$/check_http' -u '/a b|/c' -s "x \\" | /d"`, ['/plugins/check_http']],
  ['$USER1$/check_by_ssh -C "/remote/check_load -w 1"', ['/plugins/check_by_ssh']],
  ['/a/printf "%b" "x" | /a/mail $CONTACTEMAIL$ >/a/log 2>&1 && /a/told', ['/a/mail', '/a/printf', '/a/told']],
  ['LANG=C /a/sudo -u root $USER1$/check_raid /dev/md0', ['/a/sudo', '/plugins/check_raid']],
  ['$USER1$/negate -s $USER1$/check_tcp', ['/plugins/check_tcp', '/plugins/negate']],
  ['perl -w /own/check.pl /data', ['/own/check.pl']],
  ['$USER1$/$ARG1$ /data', []],
  ['echo /data', []],
])('the programs of %s', async (line, paths) => {
  expect((await needed(usedOnce(line))).map(({ path }) => path)).toEqual(paths)
})

test('a missing program is a warning that counts its users, and a missing module is an error', async () => {
  const objects = [
    command('ping', '$USER1$/check_ping'),
    command('unused', '$USER1$/check_unused'),
    command('restart', '/own/restart'),
    command('by-host', '/own/mail'),
    command('by-service', '/own/mail'),
    define('contact', 'service_notification_commands\tby-service,ping!x', 'host_notification_commands\tby-host'),
    define('host', 'check_command\tping'),
    define('service', 'check_command\tping!100', 'event_handler\trestart'),
    define('service', 'check_command\tping!200'),
  ]
  const main = '#broker_module=/lib/old.o\nbroker_module=/lib/livestatus.o /run/live\n'
  expect(lackingPrograms(await needed(objects.join(''), main)).map(({ level, text }) => `${level}: ${text}`)).toEqual([
    `error: /lib/livestatus.o is not installed; ${dir}/nagios.cfg loads it as a broker module; install it on this node`,
    'warning: /own/mail is not installed; 1 contact uses it; install it on this node',
    'warning: /own/restart is not installed; 1 service uses it; install it on this node',
    'warning: /plugins/check_ping is not installed; 2 services, 1 host and 1 contact use it; install it on this node',
  ])
})

test('a program must be executable, but not a module or the script of an interpreter', async () => {
  for (const name of ['program', 'script', 'module']) writeFileSync(`${dir}/${name}`, '', { mode: 0o644 })
  const found = await needed(usedOnce(`${dir}/program | /bin/sh ${dir}/script`), `broker_module=${dir}/module\n`)
  expect(found).toHaveLength(4)
  expect(lackingPrograms(found).map(({ text }) => text)).toEqual([
    `${dir}/program is not executable; 1 service uses it; correct its mode with chmod`,
  ])
})

test('programs that move with the group are left out, also behind a link', async () => {
  mkdirSync(`${dir}/disk`)
  symlinkSync(`${dir}/disk`, `${dir}/link`)
  const found = await needed(usedOnce(`${dir}/disk/a | ${dir}/link/b | ${dir}/disk2`), '', [`${dir}/disk/`])
  expect(found.map(({ path }) => path)).toEqual([`${dir}/disk2`])
})

test('many missing programs share a line', async () => {
  const lines = lackingPrograms(await needed(usedOnce([...'abcdefg'].map(name => `/own/${name}`).join(' | '))))
  expect(lines.map(({ text }) => text).slice(5)).toEqual(['more programs are missing or not executable: f, g'])
})

test('nothing is known without the configuration', async () => {
  expect(await neededPrograms(host, { resource: 'nagios' }, `${dir}/none.cfg`)).toEqual([])
})
