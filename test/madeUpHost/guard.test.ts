/** Plants each way to reach an installed program, and expects the guard to notice it. */
import { execFileSync, execSync, spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { access } from 'node:fs/promises'
import { hostname, networkInterfaces } from 'node:os'
import { afterEach, expect, test } from 'vitest'
import { scriptFinder } from '../../src/files/readFiles.ts'
import { findProgram, fixedEnvironment, outputNow, runBriefly } from '../../src/system/program.ts'
import { enterBareHost, installed, takeComplaints } from './host.ts'

afterEach(enterBareHost)

const inNode = (code: string) => execFileSync(process.execPath, ['-p', code], { env: {}, encoding: 'utf8' })

test.each<[string, () => unknown, string]>([
  ['a start by name', () => spawnSync('apt-get', ['--version']), 'started apt-get'],
  ['a start by path', () => spawnSync('/usr/bin/apt-get', ['--version']), 'started /usr/bin/apt-get'],
  ['a start with the search path of Tandem', () => runBriefly('ip', ['-V'], { limitMs: 60_000 }), 'started ip'],
  ['a start by a shell', () => execSync('nft --version || :'), 'started nft'],
  ['a search by the source', () => findProgram('nft'), 'looked for /usr/sbin/nft'],
  ['an init script', () => scriptFinder('/nowhere')('web'), 'looked for /etc/init.d/web'],
  ['an OCF agent', () => access('/usr/lib/ocf/resource.d').catch(() => {}), 'looked for /usr/lib/ocf/resource.d'],
  ['a list of programs', () => readdirSync('/usr/sbin'), 'looked for /usr/sbin'],
  ['a search by a child process', () => inNode('fs.existsSync("/usr/bin/apt-get")'), 'looked for /usr/bin/apt-get'],
])('the guard notices %s', async (_what, plant, complaint) => {
  await plant()
  expect(takeComplaints()).toContain(complaint)
})

test.fails('a test fails for that, although its own assertion holds', () => {
  expect(existsSync('/usr/bin/apt-get')).toBe(false)
})

test('the basic programs run', () => {
  expect(execSync('echo a | tr a b', { encoding: 'utf8' })).toBe('b\n')
})

test('a test may say what is installed, and all else is then missing', () => {
  installed({ '/usr/sbin/nft': 'echo made up' })
  expect([findProgram('nft'), findProgram('apt-get')]).toEqual(['/usr/sbin/nft', undefined])
  expect(statSync('/usr/sbin/nft').uid).toBe(0)
  expect(outputNow('nft', [], { env: fixedEnvironment() })).toBe('made up\n')
})

test('the other facts of the host are made up too, also for a child process', () => {
  expect([hostname(), inNode('os.hostname()')]).toEqual(['made-up', 'made-up\n'])
  expect(process.getuid?.()).toBe(0)
  expect(Object.keys(networkInterfaces())).toEqual(['lo', 'eth0'])
  expect(readFileSync('/etc/hosts', 'utf8')).toBe('127.0.0.1 localhost\n::1 localhost\n')
  expect(execSync('umask; date +%Z', { encoding: 'utf8' })).toBe('0022\nUTC\n')
  expect([new Date(0).getHours(), (1234.5).toLocaleString()]).toEqual([0, '1,234.5'])
})
