/**
 * What `tandem push`, `tandem node` and `tandem key rotate` do on one node. On another node they call the hidden command
 * `tandem change-step`, which reads a request from its standard input, so that no key appears in a command line.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import about from '../../../package.json' with { type: 'json' }
import { runCheck } from '../../cli/check/check.ts'
import { ask } from '../../cli/frame/client.ts'
import { readStatus } from '../../cli/status/statusCommand.ts'
import { exit } from '../../common/exitCodes.ts'
import type { Folders } from '../../common/folders.ts'
import { readInterfaces } from '../../common/hostNetwork.ts'
import { wordsByLine } from '../../config/lines.ts'
import { type Digests, type FileChange, keepScripts, readChange, removeChange, saveChange } from '../../files/change.ts'
import { filesCopy, keysHash, readPresent } from '../../files/configuration.ts'
import {
  forgetUndone,
  forgetVersions,
  noteEqualVersions,
  type PastVersions,
  readPastVersions,
} from '../../files/pastVersions.ts'
import { hostFacts } from '../../files/readFiles.ts'
import {
  editedSince,
  type FileSet,
  readShared,
  textOf,
  type Versions,
  versionsOf,
  writeShared,
} from '../../files/sharedFiles.ts'
import type { ControlRequest, TrialResult } from '../../protocol/requests.ts'
import type { NodeStatus, Status } from '../../protocol/status.ts'
import { failureOf, thisHost } from '../../remote/remote.ts'
import { instanceFolders, unitOf } from '../setup/witnessHost.ts'
import { whyNotHeard } from './contact.ts'
import { nodesIn } from './editNodes.ts'

/** What the commands read of a status. */
interface KnownStatus extends Pick<Status, 'version' | 'groups'> {
  readonly nodes: readonly (Pick<NodeStatus, 'name' | 'state'> & Partial<NodeStatus>)[]
}

export interface Snapshot {
  /** The name that this host has in a cluster. */
  readonly hostName: string
  /** Of the installed release. */
  readonly version: string
  readonly files: FileSet
  readonly past: PastVersions
  readonly change: FileChange | undefined
  /** Only from a witness, in place of `change`; and the files that it has but does not need. See `witnessAnswers.ts`. */
  readonly hasChange?: boolean
  readonly needless?: readonly string[]
  /** A sentence for each of these two records that is damaged. */
  readonly unread?: readonly string[]
  /** Undefined if tandemd does not run. */
  readonly status: KnownStatus | undefined
  /** False if the files were edited since the last reload, or that reload was taken back. */
  readonly isLoaded: boolean
  /** The IP addresses of each interface, with or without carrier, under each of its names. */
  readonly addresses: Readonly<Record<string, readonly string[]>>
  /** The prefix of each address. Missing from a witness. */
  readonly prefixes?: Readonly<Record<string, number>>
}

interface Place extends Folders {
  /** Of tandem-witness@.service. */
  readonly instance?: string | undefined
}

export interface Checked {
  /** Lines in the format of gcc. `warningsBefore` are those about the present files. */
  readonly errors: readonly string[]
  readonly warnings: readonly string[]
  readonly warningsBefore: readonly string[]
  /** Of the new files, and of the present ones. */
  readonly digests?: Digests | undefined
  readonly before?: Digests | undefined
  /** Why a node with the new files and one with the present files would not hear each other. */
  readonly cutsOff?: string | undefined
  /** What the reload would stop and start there. Missing if tandemd does not run. */
  readonly plan?: readonly string[] | undefined
  /** Why an agent there refuses a new resource. */
  readonly invalid?: string | undefined
  /** Why the reload would be refused there, as things are now. */
  readonly refusal?: string | undefined
}

/** How long a handover of groups may take. */
export const orderMs = 600_000

/** Each request throws an error with a sentence for the administrator if it fails. */
export const requests = {
  async read({ configDir, stateDir, runDir }: Folders, { more }: { more: readonly string[] }): Promise<Snapshot> {
    const read = await readStatus(runDir)
    if (!read.ok && read.code !== exit.notRunning) throw new Error(read.why)
    const { files, settings } = readPresent(configDir, undefined)
    const copy = filesCopy(stateDir).read()
    const isLoaded =
      settings !== undefined &&
      copy?.keys === keysHash(settings.keys) &&
      copy.takenBack === undefined &&
      (['haCf', 'haResources', 'agentsIni'] as const).every(
        one => (files[one]?.text ?? '') === (copy.files[one]?.text ?? ''),
      )
    const shown = await thisHost().run(['ip', '-j', 'addr', 'show'])
    if (shown.code !== 0) throw new Error(`the addresses cannot be listed: ${failureOf(shown)}`)
    const interfaces = readInterfaces(shown.stdout)
    const unread: string[] = []
    return {
      hostName: hostFacts(configDir, () => undefined).nodeName.toLowerCase(),
      version: about.version,
      files: readShared(configDir, more),
      past: readPastVersions(stateDir, text => unread.push(text)),
      change: readChange(stateDir, text => unread.push(text)),
      unread,
      status: read.ok ? read.status : undefined,
      isLoaded,
      addresses: Object.fromEntries(
        interfaces.flatMap(({ device, altNames = [], addresses }) =>
          [device, ...altNames].map(name => [name, addresses.map(one => one.address)]),
        ),
      ),
      prefixes: Object.fromEntries(
        interfaces.flatMap(({ addresses }) => addresses.map(({ address, prefix }) => [address, prefix])),
      ),
    }
  },

  /** Which of the instances belong to the cluster of that node with one of those keys. Null stands for the usual folders. */
  async findInstances(
    { configDir }: Folders,
    { instances, node, keys }: { instances: readonly string[]; node: string; keys: readonly string[] },
  ): Promise<(string | null)[]> {
    return [...instances, null].filter(instance =>
      isOfCluster(readShared(instance === null ? configDir : instanceFolders(instance).configDir), node, keys),
    )
  },

  /** Checks the files in a copy of the configuration folder. */
  async check({ configDir, stateDir, runDir }: Folders, { files }: { files: FileSet }): Promise<Checked> {
    await mkdir(stateDir, { recursive: true, mode: 0o750 })
    const folder = await mkdtemp(join(stateDir, 'check-'))
    try {
      await writeShared(folder, readShared(configDir, ['nodeinfo']))
      const before = await checkIn(folder, configDir, true)
      await writeShared(folder, files)
      const after = await checkIn(folder, configDir)
      const reply = after.settings && (await ask(runDir, { verb: 'reload-plan', folder }))
      const planned = reply?.ok ? reply.answer : undefined
      return {
        plan: planned?.plan,
        invalid:
          planned?.code === exit.failed && planned.problems?.every(({ level }) => level !== 'error')
            ? planned.text
            : undefined,
        refusal: planned?.code === exit.refused ? planned.text : undefined,
        errors: after.lines('error'),
        warnings: after.lines('warning'),
        warningsBefore: before.lines('warning'),
        digests: after.digests,
        before: before.digests,
        cutsOff: before.settings && after.settings && whyNotHeard(before.settings, after.settings),
      }
    } finally {
      await rm(folder, { recursive: true, force: true })
    }
  },

  begin: ({ stateDir }: Folders, { change }: { change: FileChange }): Promise<void> => saveChange(stateDir, change),

  /** Writes the files, and reloads if tandemd runs. If tandemd refuses them, the former files come back. */
  async install(
    folders: Folders,
    { id, files, from, isUndo }: { id: string; files: FileSet; from: Versions; isUndo?: boolean },
  ): Promise<TrialResult | null> {
    const { configDir, stateDir, runDir } = folders
    if (readChange(stateDir, fail)?.id !== id) throw new Error('another command has begun to change the files')
    const edited = editedSince(configDir, from, files)
    if (edited !== undefined) throw new Error(`${edited} was edited while this command ran`)
    const present = readShared(configDir, Object.keys(files))
    const former = Object.fromEntries(Object.keys(files).map(name => [name, present[name] ?? null]))
    await keepScripts(stateDir, id, former)
    let result: TrialResult | null
    try {
      await writeShared(configDir, files)
      // The request `check` refuses doubtful lines. An undo, or a new key in place of a doubtful one, must work with them.
      result = await askDaemon(runDir, { verb: 'reload', isLenient: true, id })
    } catch (error) {
      await writeShared(configDir, former)
      await forgetUndone(stateDir, versionsOf(files), versionsOf(former))
      // Otherwise tandemd would go on saying that the files are not in force.
      if (error instanceof TakenBack && Object.keys(files).length > 0)
        await ask(runDir, { verb: 'reload', isLenient: true })
      throw error
    }
    if (isUndo) await forgetUndone(stateDir, from, versionsOf(files))
    // The next node must not reload before this one knows again which nodes are up and what runs here.
    await until(runDir, 10_000, ({ nodes, groups }) =>
      [...nodes, ...groups].every(({ state }) => !['unseen', 'late', 'unknown'].includes(state)),
    )
    return result
  },

  /** Waits until the lines run that `install` has left waiting. Returns a sentence if they still do not. */
  async result({ runDir }: Folders, { id }: { id: string }): Promise<string | null> {
    const result = await askDaemon(runDir, { verb: 'reload-result', id })
    return result?.isWaiting ? result.text! : null
  },

  /** Lets tandemd return to the lines before `install`. The files stay. */
  async takeBack({ runDir }: Folders, { id, why }: { id: string; why: string }): Promise<void> {
    await askDaemon(runDir, { verb: 'reload-undo', id, why })
  },

  /** Waits until this node hears that one. */
  async hear({ runDir }: Folders, { node, limitMs }: { node: string; limitMs: number }): Promise<void> {
    if (await until(runDir, limitMs, ({ nodes }) => nodes.some(one => one.name === node && one.state === 'up'))) return
    throw new Error(
      `no heartbeat of ${node} is accepted; check that both nodes are on the networks of the links in ha.cf, and that no firewall drops the UDP port of the heartbeats`,
    )
  },

  async order({ runDir }: Folders, { verb }: { verb: 'standby' | 'unstandby' }): Promise<void> {
    await askDaemon(runDir, { verb: 'order', order: { verb }, wait: true, timeoutMs: orderMs })
  },

  async start({ runDir, instance }: Place, _: object): Promise<void> {
    const unit = unitOf(instance)
    await systemctl('enable', '--now', unit)
    if (!(await until(runDir, 30_000, () => true, 'waits')))
      throw new Error(`${unit} does not start; for the reason, see "journalctl -u ${unit}"`)
  },

  stop: ({ instance }: Place, _: object): Promise<void> => systemctl('disable', '--now', unitOf(instance)),

  /** Makes sure that a removed node cannot start as a member, and no longer has the key. */
  async retire({ configDir, stateDir, instance }: Place, _: object): Promise<void> {
    await systemctl('disable', '--now', unitOf(instance))
    await rm(join(configDir, 'authkeys'), { force: true })
    for (const path of ['ha.cf', 'haresources'].map(name => join(configDir, name)))
      if (existsSync(path)) await rename(path, `${path}.removed`)
    await rm(filesCopy(stateDir).folder, { recursive: true, force: true })
    forgetVersions(stateDir)
  },

  /** @param equal the versions that all nodes have now. */
  async end({ stateDir }: Folders, { id, equal }: { id: string; equal: Versions }): Promise<void> {
    if (readChange(stateDir, fail)?.id !== id) return
    await noteEqualVersions(stateDir, equal, () => undefined) // `read` has reported any damage
    removeChange(stateDir)
  },
}

export type NodeVerb = keyof typeof requests
export type Arguments<V extends NodeVerb> = Parameters<(typeof requests)[V]>[1]
export type AnswerOf<V extends NodeVerb> = Awaited<ReturnType<(typeof requests)[V]>>
export type NodeReply = { readonly answer: unknown } | { readonly why: string }

export async function perform(folders: Place, verb: NodeVerb, args: object): Promise<NodeReply> {
  if (!Object.hasOwn(requests, verb)) return { why: 'its version of Tandem is too old; install the same on all nodes' }
  try {
    return { answer: (await requests[verb](folders, args as never)) ?? null }
  } catch (error) {
    return { why: (error as Error).message }
  }
}

/** Read from the text, so that a mistake in another line does not hide to which cluster the files belong. */
export const keyTexts = (files: FileSet): string[] =>
  wordsByLine(textOf(files['authkeys']), 'secret').flatMap(([, , secret]) => secret?.text ?? [])

export const keyHash = (text: string): string => createHash('sha256').update(text).digest('hex')

export const isOfCluster = (files: FileSet, node: string, hashes: readonly string[]): boolean =>
  nodesIn(textOf(files['ha.cf'])).includes(node) && keyTexts(files).some(text => hashes.includes(keyHash(text)))

async function checkIn(folder: string, shownAs: string, isLenient = false) {
  const { output, settings } = await runCheck({ configDir: folder, format: 'gcc', color: false, isLenient })
  const all = output.replaceAll(folder, shownAs).split('\n')
  return {
    settings,
    lines: (level: string) => all.filter(line => line.split(': ')[1] === level),
    digests: settings && {
      nodeCount: settings.nodes.length,
      configDigest: settings.configDigest,
      groupsDigest: settings.groupsDigest,
    },
  }
}

function fail(why: string): never {
  throw new Error(why)
}

class TakenBack extends Error {}

/** Does nothing if tandemd does not run. */
async function askDaemon(
  runDir: string,
  request: ControlRequest<'reload' | 'reload-result' | 'reload-undo' | 'order'>,
): Promise<(TrialResult & { readonly text?: string | undefined }) | null> {
  const reply = await ask(runDir, request)
  if (!reply.ok && reply.code !== exit.notRunning) throw new Error(reply.why)
  if (reply.ok && 'isTakenBack' in reply.answer) throw new TakenBack(reply.answer.text)
  if (reply.ok && (reply.answer.code ?? exit.done) !== exit.done)
    throw new Error(reply.answer.text?.replace(/; the old settings stay$/, ''))
  return reply.ok ? reply.answer : null
}

/** Whether the status meets the condition in time. Without tandemd the result is false at once, unless `waits` is given. */
async function until(runDir: string, limitMs: number, is: (status: Status) => boolean, waits?: 'waits') {
  for (const endMs = performance.now() + limitMs; performance.now() < endMs; await sleep(100)) {
    const read = await readStatus(runDir)
    if (read.ok && is(read.status)) return true
    if (!read.ok && read.code === exit.notRunning && waits === undefined) return false
  }
  return false
}

async function systemctl(...words: readonly string[]): Promise<void> {
  const result = await thisHost().run(['systemctl', ...words], { timeoutMs: orderMs })
  if (result.code !== 0) throw new Error(`"systemctl ${words.join(' ')}" failed: ${failureOf(result)}`)
}
