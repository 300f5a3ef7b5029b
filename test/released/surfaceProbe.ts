/** The part of surface.ts that is bundled with the tables of the examined version, and runs in a process of its own. */
import { mkdirSync, writeFileSync } from 'node:fs'
import type { Command } from 'commander'
import type { Terminal } from '../../src/system/terminal.ts'
import { fieldsIn } from './fieldsIn.ts'

interface Named {
  readonly name: string
}

/** The first release has none of the optional ones. */
interface Tables {
  commands(terminal: Terminal, finish: () => void): Command
  gearmanCommand?(): Command
  run(called: string, words: readonly string[], terminal: Terminal): Promise<number>
  readonly exit: Readonly<Record<string, number>>
  readonly directives: Readonly<Record<string, object>>
  readonly renamed: ReadonlyMap<string, string>
  readonly operationKeys: readonly Named[]
  readonly builtins: readonly { readonly meta: Named & { aliases?: readonly string[]; keys?: readonly Named[] } }[]
  readonly metrics?: readonly (Named & { readonly type: string })[]
  newRoutes?(page: object, ask: () => Promise<object>, names: readonly string[]): (...all: unknown[]) => Promise<void>
}

/** Calls that need no daemon and change nothing. Each one gives a line with its exit code, and lines for the JSON that it prints. */
const calls = [
  ...['--version', '--help', 'key new'],
  ...['status', 'status --json', 'status --plugin', 'reload', 'takeover', 'standby', 'unstandby', 'move web --to beta'],
  ...['stop web', 'start web', 'clear', 'arm', 'disarm --for 1m --reason work', 'maintenance on', 'maintenance off'],
  ...['timing', 'drill list', 'fence status', 'alert test'],
  ...['history', 'explain', 'timeline'].map(name => `${name} --state-dir none`),
  ...['good', 'odd', 'bad', 'none'].map(folder => `check --config-dir ${folder} --node alpha --format json`),
  ...['agent list --json', 'agent describe IPaddr --json', 'agent test svc::other --dry-run --json'].map(
    call => `${call} --config-dir good`,
  ),
  ...['simulate --matrix --json', 'simulate --kill alpha --json'].map(call => `${call} --config-dir good`),
].map(words => `tandem ${words}`)
/** For the other calls, the exit code of wrong usage means that this version lacks them. */
const mistakes = ['tandem', 'tandem nothing', 'tandem status --nothing', 'tandem move', 'tandem disarm --for never']
const heartbeatCalls = [
  ...['hb_takeover', 'hb_takeover nothing', 'hb_standby', 'hb_standby local', 'cl_status', 'cl_status nothing'],
  ...['hbstatus', 'listnodes -n', 'rscstatus -m', 'hbparameter -p deadtime', 'hblinkstatus alpha eth0']
    .concat(['nodestatus', 'nodeweight', 'nodesite', 'nodetype', 'listhblinks'].map(name => `${name} alpha`))
    .map(words => `cl_status ${words}`),
]

export async function printSurface(tables: Tables): Promise<void> {
  const { commands, gearmanCommand, exit, directives, renamed, operationKeys, builtins, metrics = [] } = tables
  const isRefused = (rule: object): boolean => /"is":"(refused|later)"/.test(JSON.stringify(rule))
  const lines = [
    ...ofCommand(
      commands(terminalTo([]), () => undefined),
      'tandem',
    ),
    ...(gearmanCommand === undefined ? [] : ofCommand(gearmanCommand(), 'tandem-gearman')),
    ...Object.entries(exit).map(([name, code]) => `exit ${code} ${name}`),
    ...Object.entries(directives).flatMap(([name, rule]) => (isRefused(rule) ? [] : `directive ${name}`)),
    ...[...renamed.keys()].map(name => `directive ${name}`),
    ...operationKeys.map(({ name }) => `key ${name}`),
    ...builtins.flatMap(({ meta: { name, aliases = [], keys = [] } }) => [
      ...[name, ...aliases].map(one => `agent ${one}`),
      ...keys.map(key => `key ${name} ${key.name}`),
    ]),
    ...metrics.map(({ name, type }) => `metric ${name} ${type}`),
    ...(await ofRoutes(tables)),
    ...(await ofCalls(tables)),
  ]
  process.stdout.write(lines.join('\n'), () => process.exit())
}

function ofCommand(command: Command, path: string): string[] {
  const choices = (of: string, all: readonly string[] = []): string[] => all.map(one => `choice ${of} ${one}`)
  return [
    `command ${path}`,
    ...command.registeredArguments.flatMap(({ argChoices }, at) => [
      `argument ${path} ${at + 1}`,
      ...choices(path, argChoices),
    ]),
    ...command.options.flatMap(({ long, short, required, argChoices }) => [
      ...[long, short].flatMap(flag => (flag === undefined ? [] : `option ${path} ${flag}${required ? ' VALUE' : ''}`)),
      ...choices(`${path} ${long}`, argChoices),
    ]),
    ...command.commands.flatMap(child =>
      [child.name(), ...child.aliases()].flatMap(name => ofCommand(child, `${path} ${name}`)),
    ),
  ]
}

async function ofRoutes({ newRoutes }: Tables): Promise<string[]> {
  if (newRoutes === undefined) return []
  const page = { html: Buffer.from('page'), gzipped: Buffer.from(''), tag: '"tag"', policy: '' }
  const handle = newRoutes(page, async () => ({ noAnswer: { text: 'no daemon' } }), [])
  async function head(url: string): Promise<{ code: number; body: string }> {
    const answer = { code: 0, body: '' }
    const writeHead = (code: number): unknown => Object.assign(answer, { code })
    const end = (body = ''): unknown => Object.assign(answer, { body: String(body) })
    await handle({ method: 'HEAD', url, headers: { host: 'localhost' } }, { writeHead, end }, () => true)
    return answer
  }
  const lines: string[] = []
  for (const [path] of (await head('/none')).body.matchAll(/\/\S*/g))
    if ((await head(path)).code !== 404) lines.push(`route ${path}`)
  return lines
}

async function ofCalls({ run, exit }: Tables): Promise<string[]> {
  const haCf =
    'keepalive 1\nwarntime 5\ndeadtime 10\ninitdead 60\nbcast lo\nping 192.0.2.1\nauto_failback off\nnode alpha beta\n'
  writeConfig('good', haCf)
  writeConfig('odd', `${haCf}deadtime 11\ncompression bz2\n`)
  writeConfig('bad', `${haCf}daedtime 5\n`)
  const lines: string[] = []
  for (const call of [...calls, ...mistakes, ...heartbeatCalls]) {
    const [program = '', ...words] = call.split(' ')
    const out: string[] = []
    const code = await run(program, ['--run-dir', 'none', ...words], terminalTo(out))
    if (code !== exit['usage'] || mistakes.includes(call)) lines.push(`call ${call}: ${code}`)
    if (out[0]?.startsWith('{')) {
      const printed = JSON.parse(out.join(''))
      lines.push(...fieldsIn(printed).map(path => `field ${printed.schema.split('/')[1]} ${path}`))
    }
  }
  return lines
}

function writeConfig(folder: string, haCf: string): void {
  mkdirSync(`${folder}/resource.d`, { recursive: true })
  writeFileSync(`${folder}/ha.cf`, haCf)
  writeFileSync(`${folder}/nodeinfo`, 'alpha\n')
  writeFileSync(`${folder}/haresources`, 'alpha svc::web\n')
  writeFileSync(`${folder}/authkeys`, `auth 1\n1 sha256 ${'0123456789abcdef'.repeat(4)}\n`, { mode: 0o600 })
  writeFileSync(`${folder}/resource.d/svc`, '#!/bin/sh\necho stopped\n', { mode: 0o755 })
}

const terminalTo = (out: string[]): Terminal => ({
  out: text => void out.push(text),
  err: () => undefined,
  isTty: false,
  columns: () => 100,
  rows: () => 24,
  env: {},
  whenInterrupted: () => undefined,
})
