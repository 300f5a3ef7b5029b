/** Copies between two kept folders on this host, with the real rsync, bin/keep-receive and bin/keep-watch. A script plays ssh. */
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import { changesOf } from '../../../src/agents/keep/changes.ts'
import { incomingOf, type Kept } from '../../../src/agents/keep/folder.ts'
import { differences } from '../../../src/agents/keep/incoming.ts'
import { newReceiver, type Receiver } from '../../../src/agents/keep/receiver.ts'
import type { KeepAnswer } from '../../../src/agents/keep/requests.ts'
import { saveCopy, saveDue } from '../../../src/agents/keep/savedCopies.ts'
import { serveRequests } from '../../../src/agents/keep/server.ts'
import { deliver } from '../../../src/agents/keep/ssh.ts'
import { restore, takeFolder } from '../../../src/agents/keep/start.ts'
import { openStore, stampFolder } from '../../../src/agents/keep/store.ts'
import { ownRelease, release05 } from '../../../src/common/release.ts'
import type { NodeId } from '../../../src/common/types.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { ownProgram } from '../../../src/system/program.ts'
import { runner } from '../../../src/system/runner.ts'
import { needs } from '../../needs.ts'
import { seeded } from '../../seed.ts'
import { rounds } from '../../size.ts'
import { keptHere, put } from './keptHere.ts'

interface Node extends Kept {
  readonly receiver: Receiver
  /** Of each rsync that it has started: the purpose and the arguments. */
  readonly calls: string[]
  /** Each runs around one rsync, from the next one on. */
  readonly meanwhile: { readonly before?: () => void; readonly after?: () => unknown }[]
}

const runDirOf = ({ path }: Kept): string => join(dirname(path), 'run')

async function nodeOn(own: Kept, self: string, other: Kept, release: number): Promise<Node> {
  const ssh = join(runDirOf(own), 'ssh')
  const script = `shift; SSH_ORIGINAL_COMMAND="$*" exec ${ownProgram('keep-receive')} ${runDirOf(other)}`
  fs.writeFileSync(ssh, script)
  const run = runner(runDirOf(own), monotonicClock)
  const [calls, meanwhile]: [Node['calls'], Node['meanwhile']] = [[], []]
  const host = {
    ...own.host,
    clock: monotonicClock,
    cluster: { releaseOf: () => release, isAlive: () => false, ownEpoch: () => {}, mayHaveRunElsewhere: () => false },
    exists: () => true,
    note() {},
    alone: (_, work) => work(),
    async run(request) {
      if (request.file === 'ssh') return run({ ...request, file: 'sh', args: [ssh, ...request.args.slice(-2)] })
      calls.push([request.resource, ...request.args].join(' '))
      const { before, after } = meanwhile.shift() ?? {}
      before?.()
      const args = request.args.map(word => (word.startsWith('--rsh=ssh') ? `--rsh=sh ${ssh}` : word))
      return run({ ...request, args }).finally(after)
    },
  } as Host
  const peers = [self === 'alpha' ? 'beta' : 'alpha'] as NodeId[]
  const kept = { ...own, id: '0'.repeat(16), self: self as NodeId, peers, host }
  const receiver = newReceiver(kept)
  await openStore(kept)
  onTestFinished(
    serveRequests(kept, async (request, transfer) => {
      if (request.verb === 'commit') return receiver.commit(request)
      return request.verb === 'offer' || request.verb === 'amend' ? receiver.offer(request, transfer) : {}
    }),
  )
  return { ...kept, receiver, calls, meanwhile }
}

/** Alpha has two files. */
async function pair({ release = ownRelease, alphaIn = tmpdir(), betaIn = tmpdir() } = {}): Promise<[Node, Node]> {
  const [one, two] = [keptHere(alphaIn), keptHere(betaIn)]
  put(`${one.path}/a/one`, '1')
  put(`${one.path}/two`, '2')
  return [await nodeOn(one, 'alpha', two, release), await nodeOn(two, 'beta', one, release)]
}

let copies = 0

async function send(from: Node): Promise<KeepAnswer> {
  const stamp = { epoch: { counter: 1, minter: 'alpha' as NodeId }, number: ++copies, writer: from.self, madeAtMs: 0 }
  await stampFolder(from, stamp, false)
  return deliver(from, from.peers[0]!, stamp, 'changes', { purpose: 'copy', timeoutMs: 60_000 })
}

/** Each entry with its kind, mode, owner and content, and the first of its names. A file has its time too. */
function listing(root: string): string[] {
  const firstNames = new Map<bigint, string>()
  function below(name: string): string[] {
    const path = bytes(root + name)
    const stats = fs.lstatSync(path, { bigint: true })
    const head = `${name} ${stats.mode.toString(8)} ${stats.uid} ${firstNames.getOrInsert(stats.ino, name)}`
    if (stats.isSymbolicLink()) return [`${head} ${fs.readlinkSync(path)}`]
    if (stats.isFile()) return [`${head} ${stats.mtimeNs} ${fs.readFileSync(path)}`]
    const names = fs.readdirSync(path, 'latin1').sort()
    return [head, ...names.flatMap(one => below(`${name}/${one}`))]
  }
  return below('')
}

const bytes = (path: string): Buffer => Buffer.from(path, 'latin1')

/** Returns the calls of rsync on both nodes that have read a whole folder. */
async function expectCopy(from: Node, to: Node): Promise<string[]> {
  for (const { calls } of [from, to]) calls.length = 0
  expect((await send(from)).why).toBeUndefined()
  expect(listing(to.path)).toEqual(listing(from.path))
  return [...from.calls, ...to.calls].filter(call => !call.includes('--files-from'))
}

/** Both nodes have the folder and a spare copy. */
async function pairInStep(): Promise<[Node, Node]> {
  const [alpha, beta] = await pair()
  await expectCopy(alpha, beta)
  for (const { receiver } of [alpha, beta]) await receiver.prepare()
  return [alpha, beta]
}

/** The file gets other content, and keeps its size and time. */
function rewrite(path: string, text: string): void {
  fs.writeFileSync(path, text)
  fs.utimesSync(path, 1_000, 1_000)
}

/** Returns true after a new hard link. */
function changeAtRandom(root: string, random: () => number): boolean {
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)]!
  const entries = (folder: string): string[] =>
    fs.readdirSync(bytes(folder), 'latin1').flatMap(name => {
      const path = `${folder}/${name}`
      return fs.lstatSync(bytes(path)).isDirectory() ? [path, ...entries(path)] : [path]
    })
  const all = entries(root)
  const [files, folders] = (['isFile', 'isDirectory'] as const).map(is =>
    all.filter(path => fs.lstatSync(bytes(path))[is]()),
  ) as [string[], string[]]
  const place = bytes(`${pick([root, ...folders])}/${pick(['a', 'b', 'c', '#d e', '*\n', '\xff"\\'])}`)
  const some = (paths: readonly string[]): Buffer => bytes(pick(paths) ?? `${root}/missing`)
  const create = (): void => fs.writeFileSync(place, String(random()), { flag: 'wx' })
  const link = (): void => fs.linkSync(some(files), place)
  const steps: readonly (() => void)[] = [
    ...[create, create, () => fs.mkdirSync(place), () => fs.mkdirSync(place)],
    () => fs.appendFileSync(some(files), 'more'),
    () => {
      const file = some(files)
      fs.writeFileSync(file, random().toFixed(5))
      fs.utimesSync(file, 1_000, 1_000)
    },
    () => fs.renameSync(some(folders), place),
    () => fs.renameSync(some(all), place),
    () => fs.rmSync(some(all), { recursive: true }),
    () => fs.chmodSync(some([root, ...folders, ...files]), pick([0o700, 0o755, 0o644])),
    () => fs.lchownSync(some(all), pick([0, 61_234]), 0),
    link,
    () => fs.symlinkSync(pick(['a', '../b', 'missing']), place),
  ]
  const step = pick(steps)
  try {
    step()
  } catch (error) {
    // Such as a name that is taken.
    if (!(error as NodeJS.ErrnoException).syscall) throw error
  }
  return step === link
}

/** A file system of 20 MiB. */
function smallDisk(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'tandem-disk-'))
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=20m,mode=755', 'tmpfs', folder])
  onTestFinished(() => {
    execFileSync('umount', ['--lazy', folder])
    fs.rmdirSync(folder)
  })
  return folder
}

const megabytes = (count: number): string => 'x'.repeat(count * 2 ** 20)

describe('copies of a kept folder', needs('root', 'rsync', 'openssh-server'), () => {
  test('after random changes and moves the folders are equal, and no whole folder was read', async () => {
    const random = seeded('changes in a kept folder')
    let [from, to] = await pairInStep()
    for (let round = rounds({ short: 60, long: 2_000 }); round > 0; round--) {
      // Only a piece would find a write through a hard link that has come and gone between two looks.
      for (let count = random() * 12; count > 1; count--)
        if (changeAtRandom(from.path, random)) await changesOf(from).look('folder')
      expect(await expectCopy(from, to)).toEqual([])
      if (random() < 0.3) await to.receiver.prepare()
      if (random() < 0.2) [from, to] = [to, from]
    }
  })

  test('what changes during a copy or a saved copy arrives with the next one', async () => {
    const random = seeded('changes during a copy')
    const [alpha, beta] = await pairInStep()
    const change = (): void => {
      for (let count = random() * 6; count > 1; count--) changeAtRandom(alpha.path, random)
    }
    for (let round = rounds({ short: 20, long: 500 }); round > 0; round--) {
      change()
      alpha.meanwhile.push({ before: change, after: change })
      await send(alpha)
      await changesOf(alpha).look('folder', 'some')
      await expectCopy(alpha, beta)
      alpha.meanwhile.push({}, { before: change }, {})
      await saveCopy(alpha, 'hourly')
      alpha.meanwhile.length = 0
      await changesOf(alpha).look('folder', 'some')
      await saveCopy(alpha, 'daily')
      expect(listing(`${alpha.store}/daily/files`)).toEqual(listing(alpha.path))
    }
  })

  test('a change on the receiver is overwritten by a whole copy', async () => {
    const [alpha, beta] = await pairInStep()
    put(`${beta.path}/a/mine`)
    expect(await expectCopy(alpha, beta)).toHaveLength(1)
    expect(await expectCopy(alpha, beta)).toEqual([])
  })

  test('a change in the spare copy does not reach the folder', async () => {
    const [alpha, beta] = await pairInStep()
    put(`${incomingOf(beta)}/a/one`, 'stray')
    expect(await expectCopy(alpha, beta)).toEqual([])
  })

  test('the spare copy is made only once, also if a saved copy looks at it meanwhile', async () => {
    const [alpha] = await pair()
    alpha.meanwhile.push({ after: () => changesOf(alpha).look('incoming') })
    await alpha.receiver.prepare()
    expect(differences(alpha)).toEqual(new Set())
  })

  test.each([0, 1])('after a restart of daemon %i, sizes and times prove nothing', async at => {
    const nodes = await pairInStep()
    const [alpha, beta] = nodes
    rewrite(`${alpha.path}/two`, '3')
    for (const _twice of [1, 2]) await expectCopy(alpha, beta)
    changesOf(nodes[at]!).end()
    rewrite(`${alpha.path}/two`, '4')
    for (const _twice of [1, 2]) await expectCopy(alpha, beta)
  })

  test('a folder that is a link while rsync runs gives away no file from outside', async () => {
    const [alpha, beta] = await pairInStep()
    const [folder, away, outside] = [`${alpha.path}/a`, `${alpha.path}.away`, `${alpha.path}.outside`]
    put(`${outside}/one`, 'secret')
    put(`${folder}/one`, 'new')
    alpha.meanwhile.push({
      before() {
        fs.renameSync(folder, away)
        fs.symlinkSync(outside, folder)
      },
      after() {
        fs.unlinkSync(folder)
        fs.renameSync(away, folder)
      },
    })
    await expectCopy(alpha, beta)
  })

  test('a database of SQLite that is written during a whole copy is sent again alone', async () => {
    const [alpha, beta] = await pair()
    const write = (): void => put(`${alpha.path}/shop`, `SQLite format 3\0${++copies}`.padEnd(512))
    alpha.meanwhile.push({ after: write })
    expect(await expectCopy(alpha, beta)).toHaveLength(1)
    const before = listing(beta.path)
    alpha.meanwhile.push(...[1, 2, 3].map(() => ({ before: write })))
    expect((await send(alpha)).why).toContain('shop is a database of SQLite')
    expect(listing(beta.path)).toEqual(before)
    expect(await expectCopy(alpha, beta)).toEqual([])
  })

  test('only release 0.5.0 gets each file synced by rsync, and always the whole folder', async () => {
    const [alpha, beta] = await pair({ release: release05 })
    for (const _twice of [1, 2]) expect(await expectCopy(alpha, beta)).toEqual([expect.stringContaining('--fsync')])
    expect(await expectCopy(...(await pair()))).toEqual([expect.not.stringContaining('--fsync')])
  })

  test('saved copies share unchanged files with each other, and not with the folder', async () => {
    const [alpha] = await pair()
    const { path, store } = alpha
    const links = (folder: string): number[] => ['a/one', 'two'].map(name => fs.statSync(`${folder}/${name}`).nlink)
    rewrite(`${path}/two`, '2')
    const original = listing(path)
    await saveCopy(alpha, 'original')
    rewrite(`${path}/two`, '3')
    await saveDue(alpha)
    expect([path, `${store}/original/files`, `${store}/daily/files`].flatMap(links)).toEqual([1, 1, 3, 1, 3, 2])
    changesOf(alpha).end()
    rewrite(`${path}/two`, '4')
    fs.chmodSync(`${path}/a/one`, 0o600)
    await saveCopy(alpha, 'hourly')
    expect(listing(`${store}/hourly/files`)).toEqual(listing(path))
    await send(alpha)
    await restore(alpha, 'original', alpha.receiver)
    expect([listing(path), links(path)]).toEqual([original, [1, 1]])
  })

  test('a copy that would fill the disk is refused, and the last one stays', async () => {
    const [alpha, beta] = await pair({ betaIn: smallDisk() })
    await expectCopy(alpha, beta)
    const before = listing(beta.path)
    put(`${alpha.path}/large`, megabytes(10))
    expect((await send(alpha)).why).toMatch(/^the copy would leave less than 1 MiB free .* on beta; free some space/)
    expect(listing(beta.path)).toEqual(before)
    fs.rmSync(`${alpha.path}/large`)
    put(`${dirname(beta.path)}/filler`, megabytes(19.5))
    put(`${alpha.path}/two`, '3')
    await expectCopy(alpha, beta)
  })

  test('a saved copy needs room only for what it does not share, and the first start goes on without it', async () => {
    const [alpha] = await pair({ alphaIn: smallDisk() })
    put(`${alpha.path}/large`, megabytes(10))
    expect(await takeFolder(alpha, 1_000)).toEqual([expect.stringContaining('the saved copy "original" would leave')])
    await expect(alpha.receiver.prepare()).rejects.toThrow('the spare copy would leave')
    put(`${alpha.path}/large`, megabytes(7))
    await saveDue(alpha)
    put(`${alpha.path}/large`, megabytes(7))
    expect(await saveCopy(alpha, 'hourly')).toContain('the saved copy "hourly" would leave')
    expect(fs.readdirSync(alpha.store)).toEqual(expect.arrayContaining(['hourly', 'daily']))
  })
})
