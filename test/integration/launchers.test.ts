/** The real launchers in bin/ with the programs of `npm run build`, on the Node.js that runs this test. */
import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { daemonsOf, startTandemd } from '../hosts/daemons.ts'
import { spawnIn } from '../hosts/host.ts'
import { asUnit } from '../hosts/installed.ts'
import { procLink } from '../hosts/processes.ts'
import {
  configure,
  log,
  powerLoss,
  runIn,
  runs,
  serves,
  type TestNode,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const bin = resolve('bin')
const nodeJs = process.execPath
const PATH = `${dirname(nodeJs)}:${process.env['PATH']}`

useNodes()

interface Ran {
  readonly code: unknown
  readonly out: string
  readonly err: string
}

/** With pipefail, the exit code is that of the launcher. */
const shell = (script: string): Promise<Ran> =>
  new Promise(done => {
    const options = { env: { PATH: `${bin}:${PATH}` }, cwd: testbed.dir, maxBuffer: 1 << 26, timeout: 50_000 }
    execFile('bash', ['--norc', '-o', 'pipefail', '-c', script], options, (error, out, err) =>
      done({ code: error === null ? 0 : error.code, out, err }),
    )
  })

/** For each launcher a call that ends at once: the arguments, the exit code, and what it prints. */
const calls: Readonly<Record<string, readonly [words: string, code: number, printed: RegExp]>> = {
  cl_status: ['--help', 0, /^usage: cl_status/],
  hb_standby: ['--help', 1, /^usage:\n.*hb_standby.*\n$/],
  hb_takeover: ['--help', 1, /^usage:\n.*hb_takeover.*\n$/],
  tandem: ['--version', 0, /^tandem [\d.]+\n$/],
  'tandem-beat': ['', 2, /^tandem-beat: --run-dir is missing.*\n$/],
  'tandem-drbd-fence': ['--help', 0, /^tandem-drbd-fence \[-t/],
  'tandem-gearman': ['--version', 0, /^tandem-gearman [\d.]+\n$/],
  'tandem-page': ['', 1, /^tandem-page: only systemd starts this program.*\n$/],
  tandemd: ['--version', 0, /^tandemd [\d.]+\n$/],
}

test('the table has every launcher of a bundle', () => {
  const files = readdirSync(bin, { withFileTypes: true }).flatMap(one => (one.isDirectory() ? [] : one.name))
  const found = files.filter(name => /dist\/\S+\.cjs/.test(readFileSync(join(bin, name), 'utf8')))
  expect(found.sort()).toEqual(Object.keys(calls))
})

describe.each(Object.entries(calls))('%s', (name, [words, code, printed]) => {
  test('starts without a warning', async () => {
    const ran = await shell(`${name} ${words} 2>&1`)
    expect(ran.out).toMatch(printed)
    expect(ran.out).not.toMatch(/warning:|deprecat/i)
    expect(ran.code).toBe(code)
  })

  test('waits for a slow reader of a full pipe', async () => {
    const ran = await shell(`{ head -c 65536 /dev/zero; ${name} ${words}; } 2>&1 | { sleep 1; tail -c +65537; }`)
    expect(ran.out).toMatch(printed)
    expect(ran.code).toBe(code)
  })

  test('says nothing about a reader that has left', async () => {
    const ran = await shell(`exec 3> >(:); wait $!; ${name} ${words} ${code === 0 ? '>&3' : '>&3 2>&3'}`)
    expect(ran).toEqual({ code, out: '', err: '' })
  })
})

test.each([
  ['tandem-ssh', 'NodeSSH'],
  ['tandem-mysql2', 'createConnection'],
])('%s, which is loaded only when it is needed, loads without a warning', async (name, exported) => {
  const ran = await shell(`node -p 'typeof require(process.argv[1]).${exported}' ${resolve('dist', `${name}.cjs`)}`)
  expect(ran).toEqual({ code: 0, out: 'function\n', err: '' })
})

test.each(['tandemd', 'tandem-beat'])('%s is ASCII: one other character would double its text in memory', name => {
  expect(readFileSync(resolve('dist', `${name}.cjs`), 'utf8').match(/[^\0-~]/g)).toBeNull()
})

describe('long output', () => {
  const history = 'tandem --run-dir none history --state-dir long --format json --limit 3000'
  beforeAll(() => {
    const record = { v: 1, time: '2026-01-01T00:00:00.000Z', boot: 'b', node: 'alpha', code: 'ordered', level: 'info' }
    const lines = Array.from({ length: 3000 }, (_, atMs) => JSON.stringify({ ...record, atMs, text: 'ü'.repeat(40) }))
    mkdirSync(join(testbed.dir, 'long'))
    writeFileSync(join(testbed.dir, 'long/records.jsonl'), `${lines.join('\n')}\n`)
  })

  test('arrives in a pipe as in a file, with stderr in its place', async () => {
    const whole = await shell(`${history} >file 2>&1; cat file`)
    expect(whole.out.length).toBeGreaterThan(300_000)
    const piped = await shell(`${history} 2>&1 | { sleep 1; cat; }`)
    expect(piped.out.length).toBe(whole.out.length)
    expect(piped).toEqual(whole)
  })

  test('may be cut short by the reader', async () => {
    const { code, err } = await shell(`${history} | head -c 1`)
    expect(err).toMatch(/^tandem: the daemon is not running.*\n$/)
    expect(code).toBe(0)
  })

  test('on a full disk is an error of one line', async () => {
    const { code, err } = await shell('tandem --help >/dev/full')
    expect(err).toMatch(/^tandem: the output cannot be written: ENOSPC.*\n$/)
    expect(code).toBe(1)
  })
})

test('a pair moves its group, serves the page and fails over', async () => {
  const unit = (name: string): string[] => [...asUnit, 'env', `PATH=${PATH}`, join(bin, name)]
  const start = (node: TestNode, name: string, ...words: string[]): unknown =>
    spawnIn(node.host, [...unit(name), '--run-dir', node.runDir, ...words], 'tandemd.log')
  const tandem = (node: TestNode, ...words: string[]): Promise<string> =>
    runIn(node.host, ['env', `PATH=${PATH}`, join(bin, 'tandem'), '--run-dir', node.runDir, ...words])
  const haCf = 'keepalive 300ms\nwarntime 3\ndeadtime 6\ninitdead 30\nbcast eth0\nauto_failback off\nnode alpha beta\n'
  // On alpha as under systemd. On beta tandemd starts the heartbeat process itself.
  start(alpha, 'tandem-beat')
  for (const node of [alpha, beta]) {
    configure(node, { haCf, haresources: 'alpha name=web 10.77.0.100 svc::web\n' })
    startTandemd(node, [...unit('tandemd'), ...(node === alpha ? ['--beat-dir', node.runDir] : [])])
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'the start', well, 30_000)
  for (const { host } of [alpha, beta]) {
    const daemons = daemonsOf(host, 'tandemd', 'tandem-beat')
    expect(daemons.map(pid => procLink(pid, 'exe'))).toEqual([nodeJs, nodeJs])
  }

  await tandem(beta, 'takeover')
  expect([serves(alpha, 'web'), serves(beta, 'web')]).toEqual([false, true])

  const listen = `use Socket; $^F = 3; socket(S, PF_INET, SOCK_STREAM, 0) && bind(S, sockaddr_in(8694, INADDR_LOOPBACK)) && listen(S, 5) or die $!;
    @ENV{qw(LISTEN_PID LISTEN_FDS)} = ($$, 1); exec @ARGV`
  const page = [join(bin, 'tandem-page'), '--run-dir', alpha.runDir]
  spawnIn(alpha.host, ['env', `PATH=${PATH}`, 'perl', '-e', listen, ...page], 'tandemd.log')
  const get = `fetch('http://127.0.0.1:8694/status.json').then(one => one.json()).then(one => console.log(one.node))`
  const answer = (): Promise<string> => runIn(alpha.host, [process.execPath, '-e', get]).catch(() => '')
  await until('the page', 20_000, async () => (await answer()).trim() === 'alpha')

  const watch = `${bin}/tandem --run-dir ${alpha.runDir} status --watch --json | head -c 1`
  expect(await runIn(alpha.host, ['env', `PATH=${PATH}`, 'sh', '-c', watch])).toBe('{')

  const beatLog = readFileSync(join(beta.runDir, 'beat.log'), 'utf8')
  await powerLoss(testbed, beta)
  await untilStatus(alpha, 'the take-over', runs('web', 'alpha'), 30_000)
  expect(log(alpha) + log(beta) + beatLog).not.toMatch(/Warning:|Deprecat/)
})
