/** `tandem import keepalived` with real files, and the example of its page. */
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type } from '../../cli/fake.ts'
import { installed } from '../../madeUpHost/host.ts'
import { instance, script, track } from './pair.ts'

installed({ '/usr/bin/curl': 'exit 0', '/usr/bin/killall': 'exit 0' })

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tandem-import-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const at = (name: string): string => join(folder, name)
const read = (name: string): string => readFileSync(at(name), 'utf8')

async function run(text: string, ...more: string[]) {
  writeFileSync(at('alpha.conf'), text)
  writeFileSync(at('beta.conf'), text.replace('priority 150', 'priority 100'))
  const nodes = ['alpha', 'beta'].map(name => `${name}=${at(`${name}.conf`)}`)
  const { code, out, err } = await type(['tandem', 'import', 'keepalived', ...nodes, '--to', at('ha.d'), ...more])
  return { code, out: out.replaceAll(`${folder}/`, ''), err: err.replaceAll(`${folder}/`, '').replace(/\s+/g, ' ') }
}

test('the example of the page is what the command does, and tandem check accepts it', async () => {
  const page = readFileSync(new URL('../../../docs/getting-started/from-keepalived.md', import.meta.url), 'utf8')
  const blocks = page.match(/(?<=\n\n)(?: {4}.*\n|\n(?= {4}))+/g)!.map(block => block.replace(/^ {4}/gm, ''))
  const blockWith = (start: string): string => blocks.find(block => block.startsWith(start))!
  const { code, out } = await run(blockWith('vrrp_script'), '--ping', '10.0.0.254')
  expect(code).toBe(0)
  expect(`$ tandem import keepalived alpha=alpha.conf beta=beta.conf --ping 10.0.0.254 --to ha.d\n${out}`).toBe(
    blockWith('$ tandem import'),
  )
  expect(read('ha.d/agents.ini')).toBe(blockWith('[healthy::'))
  writeFileSync(at('ha.d/authkeys'), `auth 1\n1 sha256 ${'5a'.repeat(32)}\n`, { mode: 0o600 })
  for (const node of ['alpha', 'beta'])
    expect(await type(['tandem', 'check', '--config-dir', at('ha.d'), '--node', node])).toMatchObject({ code: 0 })
})

const usual = (command: string, lines: string): string =>
  `global_defs {\nrouter_id lb\n}\n${script(`interval 2\n${lines}`, command)}${instance(
    `state BACKUP\nadvert_int 1\nauthentication {\nauth_type PASS\nauth_pass x\n}\n${track}`,
  )}`

test.each([
  ['"/usr/bin/curl -fs http://127.0.0.1/"', '', []],
  ['"/usr/bin/curl -fs http://127.0.0.1/"', 'weight -60', ['--ping', '10.0.0.254']],
  ['/etc/keepalived/check.sh', 'fall 2', []],
  ['/etc/keepalived/check.sh', 'weight -60', ['--ping', '10.0.0.254']],
  ['"/usr/bin/killall -0 haproxy"', 'weight 60', []],
])('a plain pair with the check %s %j gets at most 20 lines, first what to do', async (command, lines, options) => {
  const { code, out } = await run(usual(command, lines), ...options)
  expect(code).toBe(0)
  expect(out.trimEnd().split('\n').length, out).toBeLessThanOrEqual(20)
  expect(out).toMatch(/^To do before the change:\n.*UDP port 694/)
  expect(out).toContain("keepalived's environment")
})

test('--verbose names each line', async () => {
  const { out } = await run(usual('/usr/bin/curl', ''), '--verbose')
  for (const place of [':2: router_id', ':11: advert_int', ':12: authentication', ':16: track_script'])
    expect(out).toContain(`beta.conf${place}`)
})

test('a refusal writes nothing', async () => {
  const { code, err } = await run(instance('use_vmac'))
  expect(code).toBe(1)
  expect(err).toContain('alpha.conf:2 beta.conf:2: use_vmac')
  expect(existsSync(at('ha.d'))).toBe(false)
})

test('a file is replaced only with --force, and a link is not followed', async () => {
  mkdirSync(at('ha.d'))
  writeFileSync(at('mine'), 'mine')
  symlinkSync(at('mine'), at('ha.d/haresources'))
  expect(await run(instance())).toMatchObject({ code: 1, err: expect.stringContaining('--force') })
  expect(readdirSync(at('ha.d'))).toEqual(['haresources'])
  expect((await run(instance(), '--force')).code).toBe(0)
  expect(readdirSync(at('ha.d')).sort()).toEqual(['agents.ini', 'ha.cf', 'haresources'])
  expect(read('mine')).toBe('mine')
})

test('a folder that cannot be made is named', async () => {
  writeFileSync(at('ha.d'), '')
  expect(await run(instance())).toMatchObject({ code: 1, err: expect.stringContaining('ha.d cannot be written') })
})

test('a password in a command is not shown, and only root can read it', async () => {
  const { out } = await run(script('', '"/usr/bin/curl -u me:Geheim http://127.0.0.1/"') + instance(track))
  expect(out).not.toContain('Geheim')
  expect(statSync(at('ha.d/agents.ini')).mode & 0o777).toBe(0o600)
})

test.each([
  ['644', '755', 0o644],
  ['600', '755', 0o600],
  ['640', '755', 0o600],
  ['644', '750', 0o600],
])('a command in a file with the mode %s, in a folder with %s, gets no wider rights', async (file, above, mode) => {
  mkdirSync(at('d'))
  writeFileSync(
    at('d/x'),
    script('', `"/usr/bin/curl ${mode === 0o644 ? 'http://127.0.0.1/' : '127.0.0.1 6379 Geheim'}"`),
  )
  chmodSync(at('d/x'), file)
  chmodSync(at('d'), above)
  expect((await run(`include d/x\n${instance(track)}`)).out).not.toContain('Geheim')
  expect(statSync(at('ha.d/agents.ini')).mode & 0o777).toBe(mode)
})

test.each<[string, (path: string) => unknown, string]>([
  ['a pipe', path => execFileSync('mkfifo', [path]), 'a pipe'],
  ['a huge file', path => [writeFileSync(path, ''), truncateSync(path, 2 ** 32)], 'the limit is 1048576'],
  ['a circle of links', path => symlinkSync(path, path), 'circle'],
  ['a link to a file that was not copied', path => symlinkSync(at('gone'), path), 'does not exist'],
  ['a link to the including file', path => symlinkSync(at('alpha.conf'), path), 'includes itself'],
])('the include of %s is refused', async (_, make, why) => {
  make(at('x.inc'))
  const { code, err } = await run(`include *.inc\n${instance()}`)
  expect(code).toBe(1)
  expect(err).toMatch(/:1: include/)
  expect(err).toContain(why)
})

test('keepalived skips an executable file', async () => {
  writeFileSync(at('x.inc'), 'garbage {', { mode: 0o755 })
  expect(await run(`include *.inc\n${instance()}`)).toMatchObject({
    code: 0,
    out: expect.stringContaining('executable'),
  })
})

test.each([
  ['777', 'chmod go-w'],
  ['644', 'chmod +x'],
])('a script with the mode %s is refused', async (mode, fix) => {
  writeFileSync(at('c.sh'), '#!/bin/sh\n')
  chmodSync(at('c.sh'), mode)
  expect(await run(script('', at('c.sh')) + instance(track))).toMatchObject({
    code: 1,
    err: expect.stringContaining(fix),
  })
})

test.each([
  ['a.conf', 'beta=b.conf'],
  ['alpha=a.conf', 'ALPHA=b.conf'],
  ['alpha=a.conf', 'beta=b.conf', 'gamma=c.conf'],
  ['alpha=a.conf', 'beta=b.conf', '--ping=router'],
])('wrong arguments: %s %s', async (...args) => {
  expect((await type(['tandem', 'import', 'keepalived', ...args, '--to', at('ha.d')])).code).toBe(2)
})
