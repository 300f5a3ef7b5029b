/**
 * The part of tandemd in a change of the files: it notes their versions, reports an unfinished change, and catches up with one.
 *
 * A command can end between the reloads of two nodes, because one of them dies. Each node has the checked files by then. So if a
 * peer already uses the new files, this node installs them too, and the nodes do not keep different settings. The word
 * of a witness is not enough for that.
 */

import { unlessThrows } from '../../common/unlessThrows.ts'
import type { ConfigProblem } from '../../config/problem.ts'
import type { Settings } from '../../config/settings.ts'
import type { Level } from '../../core/noteText.ts'
import type { Cluster } from '../../core/state.ts'
import { changeProblem, type Digests, type FileChange, readChange, sameDigests } from '../../files/change.ts'
import { notePresentVersions } from '../../files/pastVersions.ts'
import {
  editedSince,
  readNamed,
  settingsFiles,
  type Versions,
  versionsOf,
  writeShared,
} from '../../files/sharedFiles.ts'
import type { Finding } from '../../protocol/status.ts'

interface Surroundings {
  readonly configDir: string
  readonly stateDir: string
  readonly settings: () => Settings
  readonly state: () => Cluster | undefined

  readonly reload: () => Promise<{ readonly problems: readonly ConfigProblem[] }>
  /** The last change did not run here. Each further attempt could stop services again. */
  readonly isTakenBack: () => boolean
  readonly say: (level: Level, text: string) => void
}

export interface ChangeWatch {
  /** Call this when the files on disk have taken effect. */
  noteReload(): void
  problems(): readonly Finding[]
}

const lookMs = 2_000
/** Scripts take effect without a reload, so their versions are also noted at this interval. */
const noteMs = 60_000
/** A command that has not finished after this time counts as interrupted, although its node is alive. */
const abandonedMs = 120_000
/** After a refused reload, the next attempt waits this long. */
const againMs = 30_000

export function watchChanges({
  configDir,
  stateDir,
  settings,
  state,
  reload,
  isTakenBack,
  say,
}: Surroundings): ChangeWatch {
  const said = new Set<string>()
  /** A damaged file is found again at each look. */
  function sayOnce(text: string): void {
    if (!said.has(text)) say('WARN', text)
    said.add(text)
  }

  let loaded: Versions = {}
  /** From when this node may catch up with the change of this id. Until then its command decides, and may still undo it. */
  let due = { id: readChange(stateDir, sayOnce)?.id, atMs: 0 }
  /** The start of the node with the command, when this node first saw the change. */
  let driverBoot: string | undefined

  // A full disk is reported elsewhere. Without the versions, `tandem push` refuses rather than overwrites.
  const noteVersions = (): void => void notePresentVersions(configDir, stateDir, sayOnce).catch(() => undefined)

  function peersUp(): ReadonlyMap<string, Digests> {
    const peers = [...(state()?.members.peers.values() ?? [])]
    return new Map(
      peers.flatMap(({ node, health, report }) =>
        health === 'up' && report ? [[node, { ...report, nodeCount: report.nodes.length }] as const] : [],
      ),
    )
  }

  function isDueHere({ id, by }: FileChange): boolean {
    const now = performance.now()
    const driver = [...(state()?.members.peers.values() ?? [])].find(({ node }) => node === by)
    if (due.id !== id) [due, driverBoot] = [{ id, atMs: now + abandonedMs }, undefined]
    driverBoot ||= driver?.boot
    // A node that boots fast can be back before this one has seen it dead.
    const isDriverDead = driver !== undefined && (driver.health === 'dead' || ![driverBoot, ''].includes(driver.boot))
    if (isDriverDead && due.atMs > now + againMs) due = { id, atMs: now }
    return now >= due.atMs
  }

  async function catchUp(): Promise<void> {
    const change = readChange(stateDir, sayOnce)
    if (change?.prepared === undefined || !isDueHere(change) || isTakenBack()) return
    const { files, from, digests } = change.prepared
    if (sameDigests({ ...settings(), nodeCount: settings().nodes.length }, digests)) return
    const leads = (node: string): boolean => node !== change.node && node !== settings().witness
    const [ahead] = [...peersUp()].find(([node, theirs]) => leads(node) && sameDigests(theirs, digests)) ?? []
    if (ahead === undefined || editedSince(configDir, from, files) !== undefined) return
    due = { id: change.id, atMs: performance.now() + againMs }
    say('info', `${ahead} uses the files of the interrupted change "${change.name}"; this node installs them too`)
    const present = readNamed(configDir, Object.keys(files))
    await writeShared(configDir, files)
    const { problems } = await reload()
    // Another release may have checked the files. The next start must not find lines that this one cannot read.
    if (problems.some(({ level }) => level === 'error'))
      await writeShared(configDir, Object.fromEntries(Object.keys(files).map(name => [name, present[name] ?? null])))
  }

  const failed = (error: Error): void => say('ERROR', `the files of a change cannot be installed: ${error.message}`)
  setInterval(() => void catchUp().catch(failed), lookMs).unref()
  setInterval(noteVersions, noteMs).unref()

  /** A file that cannot be read must not end tandemd: it then counts as missing. */
  const versionsNow = (names: readonly string[]): Versions =>
    unlessThrows(() => versionsOf(readNamed(configDir, names))) ?? {}

  return {
    noteReload() {
      loaded = versionsNow(settingsFiles)
      noteVersions()
    },
    problems() {
      const change = readChange(stateDir, sayOnce)
      if (change === undefined) return []
      const read = Object.fromEntries(settingsFiles.map(name => [name, loaded[name] ?? 'missing']))
      const inUse = { ...versionsNow(Object.keys(change.wanted ?? {})), ...read }
      return [changeProblem(change, { ...settings(), inUse, peers: peersUp() })]
    },
  }
}
