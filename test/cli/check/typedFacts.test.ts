/** Facts as people pass them on: through jq, PowerShell, a mail or a loop over all nodes. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fc, test as property } from '@fast-check/vitest'
import { beforeEach, expect, test } from 'vitest'
import { type Facts, factsBySsh, factsFromFile, factsSchema } from '../../../src/cli/check/facts.ts'
import { goodHaCf, goodKeys } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'
import { type } from '../fake.ts'

installed({})

let dir = ''
let file = ''
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-facts-'))
  file = join(dir, 'facts.json')
  // A property repeats this hook for each of its runs, so each removes the folder that it has made.
  const own = dir
  return () => rmSync(own, { recursive: true })
})

const factsOf = (node: string, more: Partial<Facts> = {}): Facts => ({
  schema: factsSchema,
  node,
  version: '0.1.0',
  atMs: 1,
  configDigest: 1,
  groupsDigest: 2,
  users: { mysql: '1:2' },
  groups: {},
  hostKeys: {},
  userKeys: {},
  links: {},
  packages: {},
  ...more,
})
const beta = factsOf('beta')
const pretty = (value: unknown): string => JSON.stringify(value, null, 2)

function read(content: string | Buffer): ReturnType<typeof factsFromFile> {
  writeFileSync(file, content)
  return factsFromFile(file)
}

const around = fc.constantFrom('', 'Welcome!\n', 'beta: ', '```json\n', 'a "quote\n', '{ "open\n', '}}\n', '{"a": 1}\n')
const saving = fc.constantFrom<(text: string) => string | Buffer>(
  text => text,
  text => `\ufeff${text}`,
  text => Buffer.from(`\ufeff${text}`, 'utf16le'),
  text => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
)
const path = fc.string({ unit: fc.constantFrom(...'a/ü{}"\\ “') })
property.prop([path, fc.nat(4), fc.boolean(), around, around, fc.constantFrom('\n', '\r\n', '\r'), saving])(
  'layout, order of keys, text around them, line ends and encoding do not change facts',
  (target, indent, isSorted, before, after, end, save) => {
    const facts = factsOf('beta', { links: { '/etc/x': target } })
    const ordered = isSorted ? Object.fromEntries(Object.entries(facts).sort()) : facts
    const text = `${before}${JSON.stringify(ordered, null, indent)}${after}\n`.replaceAll('\n', end)
    expect(read(save(text))).toEqual([facts])
  },
)

const gamma = factsOf('gamma')
test.each([
  ['one in each line', `${JSON.stringify(beta)}\n${JSON.stringify(gamma)}\n`],
  ['without a line end', JSON.stringify(beta) + JSON.stringify(gamma)],
  ['in an array', pretty([beta, gamma])],
  ['in capitals', pretty([factsOf('BETA'), gamma])],
  ['by name', pretty({ beta, gamma })],
  ['with colours', pretty([beta, gamma]).replace(/^.*$/gm, '\u001b[1;39m$&\u001b[0m')],
  ['indented by a web page', pretty([beta, gamma]).replaceAll('  ', '\u00a0 ')],
  ['with older facts of one node', pretty([beta, gamma, factsOf('beta', { atMs: 0, version: 'old' })])],
])('several nodes: %s', (_what, text) => expect(read(text)).toEqual([beta, gamma]))

test.each([
  ['typographic quotes', pretty(beta).replace(/"(.*?)"/g, '“$1”'), 'typographic quote'],
  ['an invisible character', pretty(beta).replace('{', '{\u200b'), 'zero-width space'],
  ['an invisible character in the name', pretty(factsOf('be\u200bta')), 'zero-width space'],
  ['a wrapped line', JSON.stringify(beta).replace('configDigest', 'config\nDigest'), 'line break'],
  ['the second node cut off', pretty([beta, gamma]).slice(0, -40), 'incomplete'],
  ['the first node cut off', `${JSON.stringify(beta).slice(0, 60)}\n${JSON.stringify(gamma)}`, 'incomplete'],
  ['a missing field', pretty({ ...beta, users: undefined }), 'users'],
  ['nothing', '', 'no facts found'],
  ['a megabyte of quotes', `{"${'\\"'.repeat(500_000)}`, 'no facts found'],
  ['a megabyte of braces', '{"a":'.repeat(200_000), 'no facts found'],
  ['too much', `${JSON.stringify(beta)}${' '.repeat(1_048_576)}`, 'limit'],
])('%s: the cause is named', (_what, text, cause) => {
  expect(read(text)).toEqual({ problem: expect.stringContaining(cause) })
})

test('a device and a dead link are refused, and a pipe is read', async () => {
  expect(factsFromFile('/dev/zero')).toEqual({ problem: expect.stringContaining('not a regular file') })
  symlinkSync(join(dir, 'gone'), file)
  expect(factsFromFile(file)).toEqual({ problem: expect.stringContaining(`link to ${dir}/gone`) })
  execFileSync('mkfifo', [join(dir, 'gone')])
  const writer = spawn('sh', ['-c', 'printf %s "$1" >"$0"', file, pretty(beta)])
  expect(factsFromFile(file)).toEqual([beta])
  await new Promise(resolve => writer.once('close', resolve))
})

test('check --live takes one file with the facts of all nodes, also of this one', async () => {
  writeFileSync(join(dir, 'ha.cf'), goodHaCf.replace('eth0 eth1', 'lo').replace('beta', 'beta gamma'))
  writeFileSync(join(dir, 'haresources'), 'alpha 10.0.0.100/24/lo\nbeta 10.0.0.101/24/lo\ngamma 10.0.0.102/24/lo\n')
  writeFileSync(join(dir, 'authkeys'), goodKeys, { mode: 0o600 })
  writeFileSync(join(dir, 'nodeinfo'), 'alpha\n')
  writeFileSync(file, pretty([factsOf('alpha'), beta, gamma]))
  const options = ['--config-dir', dir, '--no-ssh', '--facts', file]
  const { out } = await type(['tandem', '--run-dir', join(dir, 'run'), 'check', '--live', ...options])
  expect(out).toContain(`compared with beta (from ${file})`)
  expect(out).toContain(`compared with gamma (from ${file})`)
  expect(out).not.toContain('the facts of this node')
})

test('an ssh that knows the other node only by its address is tried there, and the node must have the right name', async () => {
  const answers = { '10.0.0.2': factsOf('beta'), '10.0.0.3': factsOf('gamma') }
  const run = async ({ args }) => {
    const facts = answers[args.at(-3)]
    const output = facts ? JSON.stringify(facts) : 'Host key verification failed.'
    return { command: 'ssh', ok: Boolean(facts), end: { by: 'exit', code: facts ? 0 : 255 }, output }
  }
  const ask = (...addresses: string[]) => factsBySsh({ run } as never, 'beta' as never, addresses)
  expect(await ask('10.0.0.3', '10.0.0.2')).toMatchObject({ facts: { node: 'beta' } })
  expect(await ask('10.0.0.3')).toEqual({ problem: expect.stringContaining('type: ssh beta true') })
})
