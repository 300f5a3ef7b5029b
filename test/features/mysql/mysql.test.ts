/** The commands for replicated databases, without a database. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { promoteCommand, report } from '../../../src/features/mysql/repair.ts'
import { findPair } from '../../../src/features/mysql/switchover.ts'
import { progressBar, progressText } from '../../../src/system/progress.ts'
import { newTerminal, says, type, withDaemon } from '../../cli/fake.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

const dir = mkdtempSync(join(tmpdir(), 'tandem-mysql-cli-'))
afterAll(() => rmSync(dir, { recursive: true }))
writeFileSync(join(dir, 'nodeinfo'), 'alpha\n')
writeFileSync(join(dir, 'ha.cf'), 'node alpha beta\nbcast eth0\nkeepalive 1\ndeadtime 10\nauto_failback off\n')
writeFileSync(join(dir, 'authkeys'), `auth 1\n1 sha256 ${'00112233445566778899aabbccddeeff'.repeat(2)}\n`, {
  mode: 0o600,
})
writeFileSync(
  join(dir, 'agents.ini'),
  `[mysqlrole]\ndatabases = alpha=127.0.77.1:1 beta=127.0.77.2:1\nsocket = ${dir}/none\n`,
)
const haresources = (text: string): void => writeFileSync(join(dir, 'haresources'), text)

const folders = { configDir: dir, stateDir: dir, runDir: dir }
const find = (word?: string) => {
  const found = findPair(word, folders, newTerminal().terminal)
  return typeof found === 'string' ? found : `${found.group.name} ${found.pair.resource} of ${found.pair.node}`
}

test('finds the pair by resource, by group, or as the only one', () => {
  haresources('alpha 10.0.0.9/24/eth0 mysqlrole::main\n')
  expect(find()).toBe('10.0.0.9/24/eth0 mysqlrole::main of alpha')
  expect(find('10.0.0.9/24/eth0')).toBe(find())
  expect(find('mysqlrole::other')).toBe(
    'haresources has no mysqlrole resource "mysqlrole::other"; it has mysqlrole::main',
  )
  haresources('alpha mysqlrole::main\nbeta mysqlrole::shop\n')
  expect(find()).toBe('haresources has several mysqlrole resources; give one of them: mysqlrole::main, mysqlrole::shop')
  haresources('alpha web\n')
  expect(find()).toBe('haresources has no mysqlrole resource')
})

test.each([
  [['mysql', 'promote'], '--accept-data-loss --reason TEXT'],
  [['mysql', 'promote', '--accept-data-loss'], 'requires --reason TEXT'],
  [['mysql', 'reseed', '--accept-data-loss', '--reason', ' '], 'requires --reason TEXT'],
])('%j lacks an option', async (words, says) => {
  const { code, err } = await type(['tandem', ...words])
  expect(code).toBe(2)
  expect(err).toContain(says)
})

test('a time limit that is no number of seconds is refused', async () => {
  const { code, err } = await type(['tandem', 'switchover', 'mysqlrole::main', '--timeout', '3m'])
  expect(code).toBe(2)
  expect(err).toContain('It must be a number of seconds')
})

test('a switchover without a daemon changes nothing', async () => {
  haresources('alpha mysqlrole::main\n')
  const words = ['--run-dir', dir, 'switchover', 'mysqlrole::main', '--config-dir', dir, '--state-dir', dir]
  const { code, err } = await type(['tandem', ...words])
  expect(code).toBe(3)
  expect(err).toContain('the daemon is not running on this node')
})

test.each([
  ['starting', ['alpha'], [], true],
  ['stopping', ['alpha'], ['alpha'], true],
  ['stopping', ['alpha'], [], false],
  ['starting', ['beta'], [], false],
  ['alone', ['alpha'], [], false],
])('a promotion while the group is %s on %j, and has failed on %j', async (state, on, failedOn, isTaken) => {
  haresources('alpha mysqlrole::main\n')
  const groups = [{ name: 'mysqlrole::main', state, on, failedOn }]
  const status = { schema: 'tandem/status/v1', node: 'alpha', nodes: [], problems: [], groups }
  await withDaemon(says({ done: true, status }), async ({ runDir, asked }) => {
    const { terminal, said } = newTerminal()
    await promoteCommand(undefined, { ...folders, runDir }, 'burnt', terminal)
    expect(asked.some(({ verb }) => verb !== 'status')).toBe(isTaken)
    expect(said.err.includes('to move it, type: tandem switchover')).toBe(!isTaken)
  })
})

test('a dry run of a promotion says what it gives up, or that this is unknown, and orders nothing', async () => {
  haresources('alpha mysqlrole::main\n')
  const groups = [{ name: 'mysqlrole::main', state: 'failed', on: [], failedOn: ['alpha'] }]
  const status = { schema: 'tandem/status/v1', node: 'alpha', nodes: [], problems: [], groups }
  await withDaemon(says({ done: true, status }), async ({ runDir, asked }) => {
    const words = ['--run-dir', runDir, 'mysql', 'promote', '--dry-run', '--config-dir', dir, '--state-dir', dir]
    const { code, out } = await type(['tandem', ...words])
    expect([code, asked.map(({ verb }) => verb)]).toEqual([0, ['status']])
    expect(out).toMatch(/^Tandem cannot tell which transactions this order gives up: no database listens.*\n$/)
  })
})

test.each([
  [{ plan: 'would delete all' }, { code: 0, out: 'would delete all\n', err: '' }],
  [{ why: 'no primary' }, { code: 4, out: '', err: 'tandem: no primary\n' }],
  [
    { why: 'the copy failed', isBegun: true as const },
    { code: 1, out: '', err: 'tandem: the copy failed\n' },
  ],
])('a reseed that ended with %j', (result, shown) => {
  const { terminal, said } = newTerminal()
  expect({ code: report('mysqlrole::main', result, terminal), ...said }).toEqual(shown)
})

test('the bar is never full before the end', () => {
  const at = (done: number) => progressText({ doing: 'copying from alpha', bytes: { done, about: 100 * 1_048_576 } })
  expect(at(0)).toBe(`copying from alpha [${'.'.repeat(30)}]   0 %  0.0 MB of about 100 MB`)
  expect(at(52_428_800)).toContain(`[${'#'.repeat(15)}${'.'.repeat(15)}]  50 %  50 MB`)
  expect(at(300 * 1_048_576)).toContain(' 99 %  300 MB')
  expect(progressText({ doing: 'catching up' })).toBe('catching up')
})

test('without a terminal a line for each tenth; on a terminal at most ten updates a second', () => {
  const updates = (isTty: boolean): number => {
    let nowMs = 0
    let count = 0
    const out = (): void => {
      count += 1
    }
    const bar = progressBar({ isTty, out, nowMs: () => nowMs })
    for (let done = 0; done < 1_000; done += 1) {
      nowMs += 1
      bar.show({ doing: 'copying', bytes: { done, about: 1_000 } })
    }
    return count
  }
  expect(updates(false)).toBe(10)
  expect(updates(true)).toBe(10)
})

test('the progress tells the time left, and repeats it in a log while a tenth takes long', () => {
  let nowMs = 0
  const lines: string[] = []
  const bar = progressBar({ isTty: false, out: line => void lines.push(line), nowMs: () => nowMs })
  for (; nowMs <= 60_000; nowMs += 1_000) bar.show({ doing: 'copying', bytes: { done: nowMs, about: 1_230_000 } })
  expect(lines.map(line => /, (.*) left/.exec(line)?.[1])).toEqual([undefined, '20 min', '20 min'])
})
