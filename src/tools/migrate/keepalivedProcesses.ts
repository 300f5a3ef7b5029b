/** Finds the processes of keepalived on this host, gets their dump, and ends them so that they remove no address. */
import { existsSync, lstatSync, rmSync, statSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { filesIn, readText } from '../../system/optionalFiles.ts'
import { allPids, isAlive, isOfRoot, linkOf, parentOf, signal } from '../../system/processes.ts'
import { readBytes } from '../../system/readBytes.ts'
import { type Dumped, readDump } from './keepalivedDump.ts'
import { within } from './within.ts'

export const usualFile = '/etc/keepalived/keepalived.conf'

/** keepalived 2.3 writes a file of the same name for iproute2, such as rt_addrprotos.d/keepalived.conf. */
const isForIproute = (path: string): boolean => /\/rt_\w+\.d\//.test(path)

const mostProgramBytes = 20_000_000
const compiledPaths = new Map<string, readonly string[]>()

/**
 * The file that this keepalived reads without `-f`: the one below its prefix, such as /usr/local, if that exists. The path is taken
 * from the bytes of the program, so that no program has to run for it.
 */
export function defaultFileOf(program: string): string {
  if (!compiledPaths.has(program)) {
    const found = readBytes(program, mostProgramBytes)
    const texts = found.is === 'read' ? found.bytes.toString('latin1') : ''
    compiledPaths.set(program, texts.match(/(?<=\0)\/[\w/.+-]{1,200}\/keepalived\.conf(?=\0)/g) ?? [])
  }
  return (
    compiledPaths.get(program)!.find(path => path !== usualFile && !isForIproute(path) && existsSync(path)) ?? usualFile
  )
}

/** How keepalived was started. */
export interface Launch {
  readonly argv: readonly string[]
  readonly folder: string
  readonly file: string
  /** Its TMPDIR. */
  readonly tmp?: string | undefined
}

export interface Keepalived extends Launch {
  /** The parent process. */
  readonly pid: number
  readonly children: readonly number[]
  /** False with `--check`: then it only serves virtual_server. */
  readonly runsVrrp: boolean
}

const wordsIn = (path: string): readonly string[] => readText(path).split('\0').slice(0, -1)
const variableOf = (pid: number, name: string): string | undefined =>
  wordsIn(`/proc/${pid}/environ`)
    .find(one => one.startsWith(`${name}=`))
    ?.slice(name.length + 1)
const programOf = (pid: number): string => linkOf(`/proc/${pid}/exe`).replace(/ \(deleted\)$/, '')

/** The short options of keepalived that take no value, and so can stand before another one in the same word. */
const flags = '[PCBlDGXVIRndaxme]*'

/** The value of an option, in each of the forms `-f X`, `-nfX`, `--use-file X` and `--use-file=X`. */
export function optionIn(argv: readonly string[], short: string, long: string): string | undefined {
  const form = new RegExp(`^(?:-${flags}${short}(.*)|--${long}(?:=(.*))?)$`)
  const at = argv.findLastIndex(word => form.test(word))
  const [, joined, assigned] = form.exec(argv[at] ?? '') ?? []
  return at < 0 ? undefined : joined || assigned || argv[at + 1]
}

/** Each keepalived of root in the network of this host. It is known by its program, because `process_names` changes the names. */
export function allKeepalived(): readonly Keepalived[] {
  const network = linkOf('/proc/self/ns/net')
  const pids = allPids().filter(
    pid => basename(programOf(pid)) === 'keepalived' && linkOf(`/proc/${pid}/ns/net`) === network,
  )
  const childrenOf = (pid: number): number[] =>
    pids.filter(one => parentOf(one) === pid).flatMap(one => [one, ...childrenOf(one)])
  const ofRoot = pids.filter(isOfRoot)
  return ofRoot
    .filter(pid => !ofRoot.includes(parentOf(pid)))
    .map(pid => {
      const argv = [programOf(pid), ...wordsIn(`/proc/${pid}/cmdline`).slice(1)]
      const folder = variableOf(pid, 'PWD') ?? '/'
      const file = resolve(folder, optionIn(argv, 'f', 'use-file') ?? defaultFileOf(argv[0]!))
      const runsVrrp = !argv.some(word => new RegExp(`^(-${flags}C${flags}|--check)$`).test(word))
      return { pid, children: childrenOf(pid), argv, folder, file, runsVrrp, tmp: variableOf(pid, 'TMPDIR') }
    })
}

export const vrrpHere = (): Keepalived | undefined => allKeepalived().find(({ runsVrrp }) => runsVrrp)

/** False for a keepalived in a container that shares the network of this host. */
export function seesSameFile({ pid, file }: Keepalived): boolean {
  const [ours, its] = [file, `/proc/${pid}/root${file}`].map(path => statSync(path, { throwIfNoEntry: false }))
  return ours?.ino === its?.ino && ours?.dev === its?.dev
}

/** Undefined if none comes. The file has the passwords of the instances, so a new one is removed again. */
export async function dumpOf(
  { pid, children, tmp = '/tmp' }: Keepalived,
  limitMs: number = 5_000,
): Promise<readonly Dumped[] | undefined> {
  if (children.length === 0) return undefined // so early, the signal could end it
  const folder = join(`/proc/${pid}/root`, tmp)
  // Any user can write to that folder.
  const dumps = () =>
    filesIn(folder)
      .filter(path => /\/keepalived[^/]*\.data$/.test(path))
      .flatMap(path => {
        const stats = lstatSync(path, { throwIfNoEntry: false })
        return stats?.isFile() && stats.uid === 0 ? { path, version: `${path} ${stats.ino} ${stats.mtimeMs}` } : []
      })
  const before = dumps()
  const fresh = () => dumps().filter(({ version }) => before.every(old => old.version !== version))
  signal(pid, 'SIGUSR1')
  const dump = await within(
    limitMs,
    () =>
      fresh()
        .map(({ path }) => readDump(readText(path)))
        .find(Boolean),
    20,
  )
  // The parent process writes a dump of its own, at times after its child.
  await within(1_000, () => fresh().some(({ path }) => path.includes('_parent')), 20)
  for (const { path } of dumps()) if (before.every(old => old.path !== path)) rmSync(path, { force: true })
  return dump
}

/**
 * Kills keepalived, so that it removes no address and calls no notify script.
 *
 * @param check runs while keepalived is stopped. If it throws, keepalived runs on.
 */
export async function killKeepalived(found: Keepalived, check?: () => Promise<void>): Promise<void> {
  signal(found.pid, 'SIGSTOP') // it would start its children again
  const { children } = allKeepalived().find(({ pid }) => pid === found.pid) ?? found
  for (const pid of children) signal(pid, 'SIGSTOP')
  // The parent is last: its end sends its children SIGTERM, and they would clean up.
  const all = [...children, found.pid]
  await check?.().catch((error: Error) => {
    for (const pid of all) signal(pid, 'SIGCONT')
    throw error
  })
  for (const pid of all) signal(pid, 'SIGKILL')
  if (!(await within(5_000, () => !all.some(isAlive))))
    throw new Error(`process ${all.find(isAlive)} of keepalived does not end`)
  // A new keepalived would take a later process with one of these numbers for another keepalived.
  const named = [
    optionIn(found.argv, 'p', 'pid'),
    optionIn(found.argv, 'r', 'vrrp_pid'),
    optionIn(found.argv, 'c', 'checkers_pid'),
  ]
  const pidFiles = [
    ...['/run', '/run/keepalived'].flatMap(filesIn).filter(path => path.endsWith('.pid')),
    ...named.flatMap(path => path ?? []),
  ]
  for (const path of pidFiles) if (all.includes(Number(readText(path)))) rmSync(path, { force: true })
}
