/** A command that fails has given no answer: `tandem setup` must show its error, and refuse before it changes anything. */
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { exit } from '../../../src/common/exitCodes.ts'
import { caught } from '../../../src/common/failure.ts'
import { notFinished, type Remote, type Result } from '../../../src/remote/remote.ts'
import { prove } from '../../../src/tools/setup/dialogue.ts'
import { inspect } from '../../../src/tools/setup/machine.ts'
import { setup } from '../../../src/tools/setup/setup.ts'
import { joinSurveys } from '../../../src/tools/setup/survey.ts'
import { runTrial } from '../../../src/tools/setup/trial.ts'
import { newTerminal } from '../../cli/fake.ts'
import { type Call, madeUpHost } from './madeUpPair.ts'

const world = vi.hoisted(() => ({ host: (_: string) => ({}) as Remote }))

vi.mock('../../../src/remote/remote.ts', async original => ({
  ...(await original<object>()),
  thisHost: () => world.host('alpha'),
}))
vi.mock('../../../src/remote/connect.ts', () => ({ connect: async (name: string) => world.host(name) }))
vi.mock('../../../src/tools/setup/probes.ts', async original => ({
  ...(await original<object>()),
  whyNoHeartbeats: async () => undefined,
}))
vi.mock('../../../src/cli/status/statusCommand.ts', () => ({ statusCommand: async () => 0 }))
vi.mock('../../../src/system/holdSignals.ts', () => ({ holdSignals: () => () => {} }))

beforeEach(() => void vi.spyOn(process, 'getuid').mockReturnValue(0))

const usual = { address: '10.0.0.100', service: [], ping: 'none', fence: [], interface: [], yes: true, color: false }
const onDisk = { disk: ['/dev/vdb'], personDecides: true }
const database = { database: true, witness: 'gamma' }

const lost: Result = { code: notFinished.lost, stdout: '', stderr: 'planted failure' }

const failing = (pattern: RegExp, result: Result) => (call: Call) => (pattern.test(call.what) ? result : undefined)

async function type(flags: object, instead: (call: Call) => Result | undefined, isPair = false) {
  world.host = name => madeUpHost(name, instead, isPair)
  const { terminal, said } = newTerminal()
  return { code: await setup('beta', { ...usual, ...flags }, terminal), ...said }
}

const refusedWith = (error: string) => ({
  code: exit.refused,
  err: expect.stringMatching(new RegExp(`${error}[^]*\nNothing was changed.\n$`)),
})

describe.each([
  ['MariaDB on a disk', { ...onDisk, service: ['mariadb'] }],
  ['PostgreSQL on a disk', { ...onDisk, service: ['postgresql'] }],
  ['a database with a witness', database],
])('the plan for %s', (_, flags) => {
  /** It only measures. */
  const mayFail = /^tandem --version/

  test('is refused with the error of each of its commands', async () => {
    const calls: Call[] = []
    const whole = await type({ ...flags, dryRun: true }, call => void calls.push(call))
    expect(whole).toMatchObject({ code: exit.done, err: '' })
    const misread: string[] = []
    for (const [at, { host, what }] of calls.entries()) {
      if (mayFail.test(what)) continue
      let count = 0
      const { code, err } = await type({ ...flags, dryRun: true }, () => (count++ === at ? lost : undefined))
      const isShown = err.includes(lost.stderr) && !/(leads to|the locale) planted/.test(err)
      if (code !== exit.refused || !isShown) misread.push(`${host}: ${what.slice(-70)} => ${err.slice(0, 140)}`)
    }
    expect(misread).toEqual([])
  })
})

const sqlError = (text: string): Result => ({ code: 1, stdout: '', stderr: `ERROR ${text}` })

test.each([
  ['SHOW ALL SLAVES STATUS', database],
  ['SHOW ALL SLAVES STATUS', { ...onDisk, service: ['mariadb'] }],
  ['INNODB_SYS_TABLESPACES', { ...onDisk, service: ['mariadb'] }],
])('a server that is too busy for %s is refused for that, with %j', async (statement, flags) => {
  const busy = sqlError('1040 (08004): Too many connections')
  expect(await type(flags, failing(new RegExp(statement), busy))).toMatchObject(refusedWith('Too many connections'))
})

test.each([
  `1054 (42S22) at line 1: Unknown column 'FILENAME' in 'field list'`,
  `1109 (42S02) at line 1: Unknown table 'INNODB_SYS_TABLESPACES' in information_schema`,
])('an old server may answer %s', async error => {
  const flags = { ...onDisk, service: ['mariadb'], dryRun: true }
  expect(await type(flags, failing(/INNODB_SYS_TABLESPACES/, sqlError(error)))).toMatchObject({ code: exit.done })
})

test('an agents.ini that cannot be read is not one that lacks the check', async () => {
  const said = await type({ check: 'tcp://127.0.0.1:80' }, failing(/agents\.ini$/, lost), true)
  expect(said).toMatchObject(refusedWith(lost.stderr))
})

test.each([
  ['whether the other server has files', database, /\$1\/mysql" \] sh/],
  ['whether this host has the disk', { ...onDisk, service: ['mariadb'] }, /^mountpoint/],
])('a step fails if it cannot find out %s', async (_, flags, pattern) =>
  expect(await type(flags, failing(pattern, lost))).toMatchObject({
    code: exit.failed,
    err: expect.stringContaining(lost.stderr),
  }),
)

describe('the test move', () => {
  const outline = { group: 'main', address: '10.0.0.100', units: [], hasSwitches: false }
  const record = { hosts: [{ name: 'beta', target: 'beta' }], outline }
  const pairWith = (instead: (call: Call) => Result | undefined) =>
    Promise.all(['alpha', 'beta'].map(name => inspect(madeUpHost(name, instead))))

  test.each(['active-neighbours', 'date'])('does not begin if %s fails', async command => {
    const moves: Call[] = []
    const pair = await pairWith(call => {
      if (call.what.startsWith('tandem move')) moves.push(call)
      return call.what.startsWith(command) ? lost : undefined
    })
    const { terminal } = newTerminal()
    const session = { flags: { prove: true }, terminal, logins: { meet: async () => pair[1] } }
    await expect(prove(pair, record, session)).rejects.toThrow(lost.stderr)
    expect(moves).toEqual([])
  })

  async function failureOf(instead: (call: Call) => Result | undefined): Promise<string> {
    const trial = { pair: await pairWith(instead), record, survey: joinSurveys([{ ports: [80] }]), writers: [] }
    return (await caught(
      runTrial(trial, { terminal: newTerminal().terminal, interrupt: new AbortController().signal }),
    ))!.message
  }

  test('does not blame a firewall for a lost connection', async () =>
    expect(await failureOf(failing(/dev\/tcp/, lost))).toContain(`10.0.0.100\n${lost.stderr}\n`))

  test('does not show an error as the words of the service', async () =>
    expect(await failureOf(failing(/^last-words/, lost))).toContain(`The logs on beta cannot be read: ${lost.stderr}`))
})
