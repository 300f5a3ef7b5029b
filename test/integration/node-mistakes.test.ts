/** Typical mistakes at the first start. Each error message says what to do. */
import { type ExecFileException, execFile } from 'node:child_process'
import { chmodSync, cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { folderOptions } from '../hosts/daemons.ts'
import { signal } from '../hosts/shell.ts'
import {
  calls,
  clean,
  configure,
  ended,
  launcher,
  leased,
  log,
  logFromNow,
  patienceMs,
  pidOf,
  quick,
  runIn,
  runs,
  startDaemon,
  status,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, testbed, useNodes } from './useNodes.ts'

useNodes({ names: ['alpha'] })
beforeAll(() => {
  chmodSync(testbed.dir, 0o755)
})

interface Ended {
  readonly code: number
  readonly out: string
  readonly err: string
}

const start = (argv: readonly string[], asUser?: number): Promise<Ended> =>
  new Promise(resolve => {
    const [file = '', ...args] = argv
    const user = asUser === undefined ? {} : { uid: asUser, gid: asUser }
    execFile(file, args, { timeout: patienceMs, killSignal: 'SIGKILL', cwd: '/', ...user }, (error, out, err) =>
      resolve({ code: error === null ? 0 : Number((error as ExecFileException).code ?? -1), out, err }),
    )
  })

const daemon = (...more: string[]): string[] => [launcher(testbed, 'tandemd'), ...folderOptions(alpha), ...more]
const writeValidFiles = () =>
  configure(alpha, { haCf: `${quick}bcast eth0\nnode alpha\n`, haresources: 'alpha svc::web\n' })

test('all missing files are reported at once', async () => {
  rmSync(alpha.configDir, { recursive: true })
  const { code, err } = await start(daemon('--node', 'alpha'))
  expect(code).toBe(6)
  for (const file of ['ha.cf', 'haresources', 'authkeys']) expect(err).toContain(`${alpha.configDir}/${file}`)
  expect(err).toContain('tandemd: not started: the files above have errors')
  expect(err).not.toMatch(/^ +at /m)
  mkdirSync(join(alpha.configDir, 'resource.d'), { recursive: true })
})

test('a node that is not in ha.cf is refused, and the error contains its name', async () => {
  writeValidFiles()
  const { code, err } = await start(daemon('--node', 'gamma'))
  expect(code).toBe(6)
  expect(err).toMatch(/error\[HA\d+\].*gamma/)
})

test('an unknown option exits with code 2 and shows the usage', async () => {
  const { code, err } = await start(daemon('--state-dri', '/tmp'))
  expect(code).toBe(2)
  expect(err).toContain("Unknown option '--state-dri'")
  expect(err).toContain('--run-dir DIR')
})

test('without root the daemon exits with one clear message', async () => {
  writeValidFiles()
  const { code, err } = await start(daemon('--node', 'alpha'), 65_534)
  expect([code, err]).toEqual([1, 'tandemd: must be run as root: it configures addresses and starts services\n'])
})

test('a missing program file is reported with the command that builds it', async () => {
  const bin = join(testbed.dir, 'checkout', 'bin')
  mkdirSync(bin, { recursive: true })
  cpSync('bin', bin, { recursive: true })
  const unbuilt = await start([join(bin, 'tandemd')])
  expect(unbuilt.code).toBe(1)
  expect(unbuilt.err).toMatch(/^tandemd: .*dist\/tandemd\.cjs is missing; .*run "npm ci && npm run build"\n$/)
  writeValidFiles()
  cpSync(join(testbed.dist, 'tandemd.cjs'), join(bin, '../dist/tandemd.cjs'))
  const withoutBeat = await start([join(bin, 'tandemd'), ...daemon('--node', 'alpha').slice(1)])
  expect(withoutBeat.code).toBe(1)
  expect(withoutBeat.err).toMatch(/tandemd: .*checkout\/dist\/tandem-beat\.cjs is missing; run: npm run build\n$/)
})

test('the daemon creates a missing run folder, and reports in one line if it cannot', async () => {
  writeValidFiles()
  rmSync(alpha.runDir, { recursive: true })
  startDaemon(testbed, alpha)
  await untilStatus(alpha, 'svc::web on alpha', runs('svc::web', 'alpha'))
  expect(existsSync(join(alpha.runDir, 'control.sock'))).toBe(true)
  writeFileSync(join(testbed.dir, 'file'), '')
  const { code, err } = await start([
    ...daemon('--node', 'alpha').slice(0, -3),
    join(testbed.dir, 'file', 'run'),
    '--node',
    'alpha',
  ])
  expect(code).toBe(1)
  expect(err).toMatch(/tandemd: .*ENOTDIR.*\n$/)
  expect(err).not.toMatch(/^ +at /m)
  await clean(testbed)
})

test('a second daemon with the same run folder exits, and the first one keeps running', async () => {
  writeValidFiles()
  const first = startDaemon(testbed, alpha)
  await untilStatus(alpha, 'svc::web on alpha', runs('svc::web', 'alpha'))
  const second = startDaemon(testbed, alpha)
  expect(await ended(second)).toBe(1)
  expect(log(alpha)).toMatch(/^tandemd: another tandemd runs already and answers on .*control\.sock$/m)
  expect(runs('svc::web', 'alpha')((await status(alpha))!)).toBe(true)
  expect(calls(alpha)).toEqual(['start web'])
  signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
  expect(await ended(first)).toBe(0)
})

test.each([
  ['without a lease', quick],
  ['with a lease', leased],
])('only the own address of the host is refused as service address; %s', async (_, timing) => {
  const haCf = `${timing}bcast eth0\nnode alpha\n`
  const own = 'alpha 10.77.0.1/24/eth0\n'
  await clean(testbed) // also removes the copy of the last valid files, which the daemon would use
  configure(alpha, { haCf, haresources: own })
  const since = logFromNow(alpha)
  expect(await ended(startDaemon(testbed, alpha))).toBe(6)
  expect(since()).toMatch(/error\[HA223\]: 10\.77\.0\.1 is the address of this host/)

  configure(alpha, { haCf, haresources: 'alpha 10.77.0.100/24/eth0\n' })
  startDaemon(testbed, alpha)
  await untilStatus(alpha, 'the service address on alpha', runs('10.77.0.100/24/eth0', 'alpha'))
  expect(await type(alpha, 'reload')).toMatchObject({ code: 0, out: expect.not.stringContaining('HA223') })
  configure(alpha, { haCf, haresources: `alpha 10.77.0.100/24/eth0\n${own}` })
  const reload = await type(alpha, 'reload')
  expect([reload.code, reload.out + reload.err]).toEqual([1, expect.stringContaining('HA223')])
  const check = `${launcher(testbed, 'tandem')} check --live --no-ssh --config-dir ${alpha.configDir}`
  const live = await runIn(alpha.host, ['sh', '-c', `${check}; echo "exit code $?"`])
  expect(live).toMatch(/error\[HA223\]: 10\.77\.0\.1 is the address of this host[\s\S]*exit code 1$/m)
  await clean(testbed)
})
