/** What an account can make root do through its own files. It has the folder `home`; all markers lie outside, and belong to others. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  existsSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { BindContext, Bound } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { remove } from '../../src/agents/keep/store.ts'
import { killServer } from '../../src/agents/mysql/roles/killServer.ts'
import { keepLog, withNextLogNumber } from '../../src/agents/mysql/server/logFiles.ts'
import { nagios } from '../../src/agents/nagios/nagios.ts'
import { neededPrograms } from '../../src/agents/nagios/programs.ts'
import { ocfMetaData } from '../../src/agents/ocf/metaData.ts'
import { resourceD } from '../../src/agents/scripts/scripts.ts'
import { checkSettings, readSettings } from '../../src/config/readSettings.ts'
import { openLogFiles } from '../../src/daemon/host/journal.ts'
import { differencesOf } from '../../src/files/differences.ts'
import { inventoryReader } from '../../src/files/inventory.ts'
import { hostFacts, readFiles } from '../../src/files/readFiles.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import { replaceShared } from '../../src/system/durableFiles.ts'
import { readIfThere } from '../../src/system/optionalFiles.ts'
import { type RunRequest, runner } from '../../src/system/runner.ts'
import { needs } from '../needs.ts'

/** The users daemon and bin, which each Debian has. */
const [account, other] = [1, 2]
let [dir, home, secret] = ['', '', '']
let host: Host

function write(path: string, text: string, uid = 0, mode = 0o644): string {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  chmodSync(path, mode)
  chownSync(path, uid, uid)
  return path
}
function link(target: string, path: string, uid = account): string {
  symlinkSync(target, path)
  lchownSync(path, uid, uid)
  return path
}
function pipe(path: string): string {
  execFileSync('mkfifo', [path])
  chownSync(path, account, account)
  return path
}
const script = (path: string, uid = 0, first = '#!/bin/sh'): string =>
  write(path, `${first}\nid -u >>${dir}/ran\n`, uid, 0o755)
const ranAs = (): string => readFileSync(`${dir}/ran`, 'utf8').trim()
const context = (resource: string) =>
  ({ resource, group: 'web', node: 'alpha', configDir: dir, directives: new Map() }) as BindContext

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-accounts-'))
  chmodSync(dir, 0o755)
  home = `${dir}/home`
  mkdirSync(home)
  chownSync(home, account, account)
  secret = write(`${dir}/private/marker`, 'secret\n')
  chmodSync(dirname(secret), 0o700)
  write(`${dir}/ran`, '', 0, 0o666)
  const run = runner(`${dir}/agents`, monotonicClock)
  const stoppedUnit = 'LoadState=loaded\nActiveState=inactive\nSubState=dead\nResult=success\n'
  host = {
    clock: monotonicClock,
    exists: existsSync,
    isExecutable: () => false,
    read: readIfThere,
    note: () => {},
    run: async (request: RunRequest) =>
      request.file === 'systemctl' ? { ok: true, end: { by: 'exit', code: 0 }, output: stoppedUnit } : run(request),
  } as unknown as Host
})
afterEach(() => rmSync(dir, { recursive: true }))

function expectUntouched(): void {
  expect(readdirSync(dirname(secret))).toEqual(['marker'])
  expect([readFileSync(secret, 'utf8'), statSync(secret).uid]).toEqual(['secret\n', 0])
}

describe('a program', needs('root'), () => {
  const run = (file: string, more: Partial<RunRequest> = {}) =>
    host.run({ resource: 'r', action: 'start', file, args: [], timeoutMs: 30_000, ...more })

  test('of an account is refused, although the caller has asked for nothing', async () => {
    expect((await run(script(`${home}/mine`))).end).toMatchObject({ why: expect.stringContaining(home) })
    expect(ranAs()).toBe('')
  })

  test('of an account is not asked for its description, and is no last resort', () => {
    const file = script(`${home}/agent`, account)
    ocfMetaData(file)
    expect(ranAs()).toBe('')
    expect(resourceD(file, [], context('agent')).lastStop!(host)).toMatchObject({ file: 'false' })
  })

  function ofGroup(gid: number): string {
    const path = write(`${dir}/of-group`, '', 0, 0o664)
    chownSync(path, 0, gid)
    return path
  }
  const ofOther = (): string => write(`${dir}/of-other`, '', other)

  test.each<[string, () => string[], number]>([
    ['paths of root', () => [secret, `${dir}/missing`], 0],
    ['a file of root in a folder of the account', () => [write(`${home}/file`, '')], account],
    ['a missing file there', () => [`${home}/missing/file`], account],
    ['its link to a file of root', () => [link(secret, `${home}/link`)], account],
    ['its link to a file of another account', () => [link(ofOther(), `${home}/link`)], account],
    ['a link of root to its folder', () => [`${link(home, `${dir}/link`, 0)}/file`], account],
    ['a path of another account that its file has named', () => [write(`${home}/file`, ''), ofOther()], account],
    ['a path of root that a group has named', () => [ofGroup(account), secret], 65534],
    ['a path of a stranger that a group has named', () => [ofGroup(account), ofOther()], 65534],
    ['a path of a member that a group has named', () => [ofGroup(account), home], account],
    ['a name that anybody could take', () => [`${dir}.missing`], 65534],
    ['a file of a user without a name', () => [write(`${dir}/file`, '', 54321)], 54321],
  ])('for %s runs as the right user', async (_, paths, uid) => {
    const { output } = await run('sh', { args: ['-c', 'id -u; id -G'], ownerOf: paths() })
    expect(output.split('\n')[0]).toBe(`${uid}`)
    expect(output.split(/\s/).includes('0')).toBe(uid === 0)
  })
})

describe('the files', needs('root'), () => {
  function codes(haCf: string, haresources = 'alpha 10.0.0.9', agentsIni = '') {
    write(`${dir}/etc/ha.cf`, `ucast lo 127.0.0.2\nauto_failback off\nnode alpha beta\n${haCf}\n`)
    write(`${dir}/etc/haresources`, `${haresources}\n`)
    write(`${dir}/etc/agents.ini`, agentsIni)
    write(`${dir}/etc/authkeys`, `auth 1\n1 sha256 ${'a7'.repeat(32)}\n`, 0, 0o600)
    const read = [readFiles(`${dir}/etc`), hostFacts(`${dir}/etc`, () => true, 'alpha')] as const
    const found = checkSettings(...read).problems.filter(({ level }) => level === 'error')
    return { starts: readSettings(...read).settings !== undefined, errors: found.map(({ code }) => code) }
  }
  const mine = (): string => script(`${home}/mine`, account)
  const behindLink = (): string => `${link(dirname(script(`${dir}/bin/ours`)), `${home}/bin`)}/ours`
  const withInterpreter = (path: string): string => script(path, 0, `#!${mine()}`)

  test.each<[string, () => Parameters<typeof codes>]>([
    ['respawn', () => [`respawn root ${mine()}`]],
    ['respawn, with a script for a shell', () => [`respawn root /bin/sh -e ${mine()}`]],
    ['respawn, behind two wrappers', () => [`respawn root /usr/bin/env A=1 timeout 5 ${mine()}`]],
    ['respawn, behind flock', () => [`respawn root /usr/bin/flock ${write(`${dir}/lock`, '')} ${mine()}`]],
    ['respawn, after an option with a folder', () => [`respawn root /usr/bin/perl -I /usr/lib ${mine()}`]],
    [
      'a check, as the second command of a shell',
      () => ['', 'alpha 10.0.0.9 healthy::a', `[healthy::a]\ncheck = command sh -c "/bin/true && ${mine()}"\n`],
    ],
    ['respawn, by a link in a folder of the account', () => [`respawn root ${behindLink()}`]],
    ['an alert, by such a link', () => [`alert program ${behindLink()}`]],
    ['an alert, as its interpreter', () => [`alert program ${withInterpreter(`${dir}/alert`)}`]],
    [
      'a resource, as its interpreter',
      () => withInterpreter(`${dir}/etc/resource.d/web`) && (['', 'alpha web'] as never),
    ],
    ['a check', () => ['', 'alpha 10.0.0.9 healthy::a', `[healthy::a]\ncheck = command sh ${mine()}\n`]],
    ['a hook', () => ['', 'alpha 10.0.0.9 notify::a', `[notify::a]\non_active = command perl ${mine()}\n`]],
  ])('are refused, but start a node, if root would run a program of an account: %s', (_, files) =>
    expect(codes(...files())).toEqual({ starts: true, errors: ['HA011'] }),
  )

  test.each<[string, () => string]>([
    ['the account runs its own program', () => `respawn daemon ${mine()}`],
    ['a program of root gets a file of the account', () => `respawn root /usr/bin/tail ${mine()}`],
    ['it does so behind a wrapper', () => `respawn root /usr/bin/env A=1 timeout 5 tail ${mine()}`],
    ['a missing program gets its folder', () => `respawn root /usr/bin/timeout 5 is-ready -h ${home}`],
  ])('are accepted if %s', (_, line) => expect(codes(line())).toEqual({ starts: true, errors: [] }))

  test('are accepted if a shell only looks at a file of the account', () => {
    const check = `[healthy::a]\ncheck = command sh -c "test -f ${mine()} && cat ${mine()}"\n`
    expect(codes('', 'alpha 10.0.0.9 healthy::a', check)).toEqual({ starts: true, errors: [] })
  })
})

describe('Nagios', needs('root'), () => {
  const start = (config: string) =>
    (nagios.bind(['web', config], context('nagios')) as Bound).start(host, { holdUntilMs: undefined })
  const settings = (command: string, state = `${home}/state`): string =>
    `status_file=${state}.status\nretain_state_information=1\nstate_retention_file=${state}\ncommand_file=${command}\n`

  test.each<[string, () => string]>([
    ['in its own file', () => write(`${home}/nagios.cfg`, settings(secret, `${secret}.state`), account)],
    ['in a file of root in its folder', () => write(`${home}/nagios.cfg`, settings(secret))],
    [
      'in an included file',
      () =>
        write(
          `${dir}/nagios.cfg`,
          `include_file=${write(`${home}/more.cfg`, settings(secret, `${secret}.state`), account)}\n`,
        ),
    ],
    ['by a link', () => write(`${dir}/nagios.cfg`, settings(`${link(dirname(secret), `${home}/rw`)}/marker`))],
  ])('cannot name a file of root as its command file: %s', async (_, config) => {
    await start(config())
    expectUntouched()
  })

  test('has its own plain command file removed', async () => {
    const command = write(`${home}/nagios.cmd`, '', account)
    await start(write(`${dir}/nagios.cfg`, settings(command)))
    expect(existsSync(command)).toBe(false)
  })

  test('cannot choose another account in a file that all may write', async () => {
    const foreign = write(`${dir}/foreign/data`, '', other)
    chownSync(dirname(foreign), other, other)
    await start(write(`${dir}/nagios.cfg`, settings(foreign, `${foreign}.state`), 0, 0o666))
    expect(existsSync(foreign)).toBe(true)
  })

  /** A core of that account whose stop was interrupted, and whose settings belong to the account of a web editor. */
  function drained(uid: number): { config: string; state: string } {
    const state = write(`${dir}/core/state`, 'active_host_checks_enabled=0\n', uid, 0o600)
    write(`${state}.drain`, 'host checks were on, modified=0\n', uid, 0o600)
    chownSync(dirname(state), uid, uid)
    const text = `nagios_user=nagios\n${settings(`${dir}/core/cmd`, state)}`
    return { config: write(`${home}/nagios.cfg`, text, account), state }
  }

  test('is worked on as nagios_user if another account edits its settings', needs('nagios4-core'), async () => {
    const { config, state } = drained(Number(execFileSync('id', ['-u', 'nagios'])))
    await start(config)
    expect(existsSync(`${state}.drain`)).toBe(false)
  })

  test('is started, with a note, if the owner of its settings cannot switch the checks on', async () => {
    const notes: string[] = []
    host = { ...host, note: text => void notes.push(text) }
    expect(JSON.stringify(await start(drained(other).config))).not.toContain('drain')
    expect(notes).toEqual([expect.stringMatching(/cannot be switched on.*Permission denied/)])
  })

  test('cannot have the state file of another core changed', async () => {
    const paused = 'active_host_checks_enabled=0\n'
    const state = write(`${dir}/private/state`, paused)
    write(`${state}.drain`, 'host checks were on, modified=0\n')
    await start(write(`${home}/nagios.cfg`, settings(`${home}/cmd`, state), account))
    expect(readFileSync(state, 'utf8')).toBe(paused)
  })

  const objects = 'define command {\ncommand_name c\ncommand_line /told/secret\n}\ndefine host {\ncheck_command c\n}\n'
  const programsWith = async (cache: string) =>
    (
      await neededPrograms(host, { resource: 'nagios' }, write(`${dir}/nagios.cfg`, `object_cache_file=${cache}\n`))
    ).map(({ path }) => path)

  test('has only such a cache read as it could read itself', async () => {
    expect(await programsWith(write(`${home}/own`, objects, account, 0o600))).toEqual(['/told/secret'])
    expect(await programsWith(link(write(secret, objects), `${home}/cache`))).toEqual([])
  })

  test('has its own program run as its account', async () => {
    const file = script(`${home}/nagios`, account)
    const run = (request: RunRequest) => {
      const mapped = (path: string): string => (path === '/usr/local/web/bin/web' ? file : path)
      return host.run({ ...request, file: mapped(request.file), ownerOf: request.ownerOf?.map(mapped) })
    }
    const bound = nagios.bind(['web', write(`${dir}/nagios.cfg`, settings(`${home}/cmd`))], context('nagios')) as Bound
    await bound.start(
      { ...host, run, isExecutable: path => path.startsWith('/usr/local/') },
      { holdUntilMs: undefined },
    )
    expect(ranAs()).toBe(`${account}`)
  })
})

describe('a database server', needs('root'), () => {
  /** A server that answers each question with this path. */
  function reporting(path: string) {
    const session = { query: async () => [{ base: path, file: path, Log_name: 'log.000007' }], close() {} }
    const settings = { socket: `${home}/socket`, answerWithinMs: 5_000, addresses: new Map() }
    const site = { host: { ...host, use: () => async () => session }, resource: 'mysqlrole', node: 'alpha', settings }
    return { session: session as never, site: site as never }
  }

  test('cannot have a file made or removed beside a log that it names', async () => {
    const marker = write(`${dir}/private/log.0000007`, 'kept')
    const { site, session } = reporting(`${dir}/private/log`)
    await withNextLogNumber(site, session, async () => {})
    expect(await keepLog(site, `${dir}/private/log`, 'kept-')).toBeDefined()
    expect([readdirSync(dirname(marker)), readFileSync(marker, 'utf8')]).toEqual([['log.0000007', 'marker'], 'kept'])
  })

  test('has its own logs kept', async () => {
    write(`${home}/log.000001`, '', account)
    expect(await keepLog(reporting('').site, `${home}/log`, 'kept-')).toBeUndefined()
    expect(readdirSync(home)).toEqual(['kept-log.000001', 'log.000001'])
  })

  test.each([
    [account, false],
    [other, true],
  ])('names a server of user %i in its pid file; that one lives on: %s', async (uid, lives) => {
    const server = spawn('sleep', ['60'], { argv0: 'mariadbd', uid, gid: uid })
    const ended = once(server, 'exit')
    onTestFinished(() => void server.kill('SIGKILL'))
    const why = await killServer(reporting(write(`${home}/pid`, `${server.pid}\n`, account)).site)
    expect(why !== undefined).toBe(lives)
    server.kill('SIGTERM')
    expect(await ended).toEqual([null, lives ? 'SIGTERM' : 'SIGKILL'])
  })

  test('cannot block the manager by a pipe in place of that file', async () => {
    // A manager that opens the pipe is freed by this writer, which then tells.
    const writer = spawn('sh', ['-c', `exec 3>${pipe(`${home}/pid`)}; echo opened >${dir}/ran`])
    onTestFinished(() => void writer.kill('SIGKILL'))
    expect(await killServer(reporting(`${home}/pid`).site)).toContain('does not name the process')
    await new Promise(resolve => writer.once('close', resolve).kill('SIGSTOP') && writer.kill('SIGKILL'))
    expect(ranAs()).toBe('')
  })
})

describe('a file in a folder of the account', needs('root'), () => {
  const logTo = (path: string) =>
    new Promise<string>(resolve =>
      openLogFiles({ failed: (_, why) => resolve(why), worked: () => resolve('') }).append(path, 'line'),
    )

  test.each<[string, () => string]>([
    ['a link', () => link(secret, `${home}/log`)],
    ['a link to a new name', () => link(`${secret}.new`, `${home}/log`)],
    ['behind a link', () => `${link(dirname(secret), `${home}/logs`)}/marker`],
  ])('is no log if it is %s', async (_, make) => {
    const path = make()
    expect(await logTo(path)).toContain('is a link that users other than root can change')
    const atEnd = openLogFiles({ failed() {}, worked() {} })
    atEnd.append(path, 'line')
    atEnd.flushNow()
    expectUntouched()
  })

  test('is no log if it is a pipe', async () => expect(await logTo(pipe(`${home}/log`))).toContain('ENXIO'))

  test('is a log otherwise, also behind links of root', async () => {
    link(home, `${dir}/logs`, 0)
    expect(await logTo(link(`${dir}/logs/log`, `${dir}/log`, 0))).toBe('')
    expect(readFileSync(`${home}/log`, 'utf8')).toBe('line\n')
  })

  test('is no file of metrics behind a link', async () => {
    await expect(replaceShared(`${link(dirname(secret), `${home}/metrics`)}/marker`, 'figures')).rejects.toThrow(
      'is a link',
    )
    expectUntouched()
  })

  test('cannot have other files removed with a kept folder, by a link that it swaps in', async () => {
    const markers = Array.from({ length: 200 }, (_, at) => write(`${dirname(secret)}/f${at}`, ''))
    // It waits until the removal has reached its folder.
    const swap = `alarm 60; print 'x'; close STDOUT; 1 while -e 'd/f0' && -e 'd/f199'; rename 'd', 'e'; symlink '${dirname(secret)}', 'd'`
    for (let round = 0; round < 5; round++) {
      const kept = `${home}/${round}`
      for (const marker of markers) write(`${kept}/d/${basename(marker)}`, '', account)
      const swapper = spawn('perl', ['-e', swap], { cwd: kept })
      await once(swapper.stdout, 'data')
      await remove(kept).catch(() => {})
      swapper.kill('SIGKILL')
    }
    expect(markers.filter(marker => !existsSync(marker))).toHaveLength(0)
  })

  test('does not lead the comparison of settings to other files, and does not end it', async () => {
    link('/etc/shadow', `${home}/postgresql.conf`)
    const behindLink = `${link(dirname(secret), `${dir}/current`)}/marker`
    const resource = { name: 'web', agent: 'web', args: [], facts: { isStorage: true, holdsData: true } }
    const settings = {
      self: 'alpha',
      groups: [
        {
          homes: ['alpha', 'beta'],
          resources: [resource, { name: 'Filesystem::/dev/a::/a', agent: 'Filesystem', args: ['/dev/a', '/a'] }],
        },
      ],
      operations: new Map([['web', { compare: [home, behindLink] }]]),
      keys: { send: 1, secrets: new Map([[1, Buffer.from('key')]]) },
    }
    const read = inventoryReader(settings as never, host)
    const before = await read()
    expect([...before.keys()].filter(name => name.includes('shadow'))).toEqual([])
    write(secret, 'changed\n')
    write(`${home}/new.conf`, '')
    const found = differencesOf({ node: 'alpha', inventory: before }, { node: 'beta', inventory: await read() })
    expect(found).toMatchObject([{ text: expect.stringContaining('new.conf') }])
  })
})
