/** Finds out which files each node needs, whether its own may be replaced, and whether the new ones work there. */

import { setTimeout as sleep } from 'node:timers/promises'
import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { type FileChange, sameDigests } from '../../files/change.ts'
import { sinceLastEqual } from '../../files/pastVersions.ts'
import { type FileSet, isScript, textOf, versionOf, versionsOf } from '../../files/sharedFiles.ts'
import type { TrialResult } from '../../protocol/requests.ts'
import { differenceOf } from './difference.ts'
import { type Member, NodeLost } from './member.ts'
import type { Checked } from './nodeSide.ts'
import type { ChangeStep } from './plan.ts'
import { refuseOldDaemons, refuseUnreadable } from './releases.ts'
import type { ChangeSession } from './session.ts'
import { refuseUnequalKeys } from './unequalKeys.ts'
import { alertFiles, fromWitness } from './witnessAnswers.ts'
import { followsNodes, leftOnWitness, lostAlerts, witnessHaCf, witnessKeyFile } from './witnessFiles.ts'
import { type Occasion, whyOneKey } from './witnessKey.ts'

export interface Delivery {
  readonly to: Member
  /** The files that differ on the node. */
  readonly files: FileSet
  /** The same files, and those that are equal, as the node has them now. */
  readonly present: FileSet
  readonly record: Pick<FileChange, 'wanted' | 'prepared'>
  /** See `Checked`. Earlier steps of a command may remove the cause. */
  readonly refusal?: string | undefined
}

export interface Wish {
  /** The files that each node should have. A witness gets a part of them. */
  readonly filesFor: (node: Member) => FileSet
  /** The change that the command itself makes in the files. A node that lacks only this change needs no further proof. */
  readonly edit?: (files: FileSet) => FileSet
  /** The new machine, if there is one. */
  readonly joining?: Member
}

const pick = (files: FileSet, names: readonly string[]): FileSet =>
  Object.fromEntries(names.map(name => [name, files[name] ?? null]))

/** Of these files, those that travel to a node: all but agents.ini and password files, unless they are named. */
export const travelling = (files: FileSet, named: readonly string[]): FileSet =>
  pick(
    files,
    Object.keys(files).filter(name => ['ha.cf', 'haresources', 'authkeys', ...named].includes(name) || isScript(name)),
  )

const occasionFor = (witness: Member, { joining }: Wish): Occasion => (witness === joining ? 'join' : 'push')

/** What that host gets. */
export function wantedOn(host: Member, members: readonly Member[], wish: Wish, session: ChangeSession): FileSet {
  const files = wish.filesFor(host)
  if (!host.isWitness) return files
  const programs = alertFiles(host.instance, session.here, session.configDir).filter(name => files[name])
  return {
    ...pick(files, programs),
    'ha.cf': witnessHaCf(host, files['ha.cf']!, members),
    authkeys: witnessKeyFile(host, occasionFor(host, wish), session),
  }
}

/** Says which secrets the witness has or gets, and what it lacks. */
export function noteWitness(
  members: readonly Member[],
  wish: Wish,
  { terminal, configDir, settings }: ChangeSession,
): void {
  const witness = members.find(({ isWitness }) => isWitness)
  if (witness === undefined) return
  const oneKey = whyOneKey(witness, occasionFor(witness, wish), settings.keys)
  const haCf = textOf(wish.filesFor(witness)['ha.cf'])
  const warning = leftOnWitness(witness, configDir)
  if (warning) terminal.err(`${warning}\n`)
  for (const note of [lostAlerts(witness, haCf), oneKey]) if (note) terminal.out(`${note}\n`)
}

/** Prints the differences and the result of the checks. Rejects if the files must not be delivered. */
export async function prepareDeliveries(
  nodes: readonly Member[],
  wish: Wish,
  session: ChangeSession,
): Promise<Delivery[]> {
  refuseOldDaemons(nodes)
  noteWitness(nodes, wish, session)
  const compared = nodes.map(to => {
    const wanted = wantedOn(to, nodes, wish, session)
    const differing = Object.keys(wanted).filter(name => versionOf(wanted[name]) !== versionOf(to.files[name]))
    return { to, wanted, files: pick(wanted, differing), present: pick(to.files, Object.keys(wanted)) }
  })
  if (!session.flags.overwrite) await refuseToOverwrite(compared, wish, session)
  await showDifferences(compared, session)
  const checks = await Promise.all(compared.map(({ to, files }) => to.ask('check', { files })))
  for (const [at, { to, files }] of compared.entries()) await refuseUnreadable(to, files, checks[at]!, session)
  if (checks.some(({ cutsOff }) => cutsOff)) refuseUnequalKeys(nodes, session)
  judge(
    new Map(nodes.map((node, at) => [node.name, checks[at]!])),
    nodes.find(({ isWitness }) => isWitness)?.name,
    session,
  )
  const isVisible = checks.some(
    ({ before, digests }, at) => !nodes[at]!.isWitness && before && !sameDigests(before, digests!),
  )
  return compared.map(({ to, wanted, files, present }, at) => {
    const { digests, refusal } = checks[at]!
    const prepared = isVisible && digests ? { files, from: versionsOf(present), digests } : undefined
    return { to, files, present, refusal, record: { wanted: versionsOf(wanted), prepared } }
  })
}

type Compared = Pick<Delivery, 'to' | 'files'>

async function refuseToOverwrite(all: readonly Compared[], { edit }: Wish, session: ChangeSession): Promise<void> {
  const { here } = session
  const fileOn = (node: Member, name: string) => ({ now: versionOf(node.files[name]), past: node.past[name] ?? [] })
  const members = all.map(({ to }) => to)
  const conflicts: string[] = []
  for (const { to, files } of all.filter(one => one.to !== here))
    for (const [name, file] of Object.entries(files)) {
      const lacksOnlyEdit = edit !== undefined && versionOf(edit(to.files)[name]) === versionOf(file)
      // An undone `tandem node add` has removed the files of the new machine again, but it remembers that it had them.
      const isNewMachine = !to.files['ha.cf'] && !to.files[name]
      if (lacksOnlyEdit || isNewMachine) continue
      // No node has ever had the files of a witness, so their versions tell nothing.
      if (to.isWitness && (name === 'ha.cf' ? followsNodes(to, members) : to.files['ha.cf'])) continue
      const verdict = sinceLastEqual(fileOn(here, name), fileOn(to, name))
      if (verdict === 'unchanged') continue
      if (name === 'authkeys') refuseUnequalKeys(members, session)
      const what =
        verdict === 'changed' ? 'was changed since it was last equal to' : 'is not known to have ever been equal to'
      const difference = differenceOf(name, to.files[name], file)
      conflicts.push(`${name} on ${to.name} ${what} the file here (- ${to.name}, + ${here.name}):\n${difference}`)
    }
  if (conflicts.length === 0) return
  throw new Failure(
    `${conflicts.join('')}Nothing was changed. Copy what you want to keep into the files here, then repeat the command with --overwrite.`,
  )
}

/** Shows each difference once, with all nodes that it applies to. */
async function showDifferences(all: readonly Compared[], { terminal }: ChangeSession): Promise<void> {
  const shown = new Map<string, { name: string; difference: string; nodes: string[] }>()
  for (const { to, files } of all)
    for (const name of Object.keys(files).filter(one => to.files[one])) {
      const difference = differenceOf(name, to.files[name], files[name])
      const nodes = [...(shown.get(name + difference)?.nodes ?? []), to.name].sort()
      shown.set(name + difference, { name, difference, nodes })
    }
  for (const { name, difference, nodes } of shown.values()) terminal.out(`${name} on ${listed(nodes)}:\n${difference}`)
}

function judge(checks: ReadonlyMap<string, Checked>, witness: string | undefined, { terminal }: ChangeSession): void {
  const all = [...checks].sort(([a], [b]) => a.localeCompare(b))
  const errors = all.flatMap(([node, { errors, invalid }]) =>
    [...errors, ...(invalid ? [invalid] : [])].map(line => `  ${node}: ${line}\n`),
  )
  if (errors.length > 0) {
    const byWitness = checks.get(witness ?? '')?.errors.length === errors.length ? ` ${fromWitness(witness!)}` : ''
    throw new Failure(`the new files have errors:\n${errors.join('')}Nothing was changed.${byWitness}`, exit.failed)
  }
  for (const [node, { cutsOff }] of all)
    if (cutsOff) throw new Failure(`nothing was changed, because ${node} would lose contact: ${cutsOff}`)
  const [first, ...others] = all.filter(([node]) => node !== witness)
  const other = others.find(([, { digests }]) => !sameDigests(digests!, first![1].digests!))
  if (other !== undefined)
    throw new Failure(
      `nothing was changed, because agents.ini on ${first![0]} and ${other[0]} would differ in retries, failover_limit or forget_after; to copy that file too, add agents.ini to the command`,
    )
  // Only new warnings are shown. A machine without files would repeat all that the cluster has had before.
  const withoutPlace = (line: string): string => line.replace(/:\d+:\d+: /, ' ')
  for (const [node, { warnings, warningsBefore, before }] of all) {
    const known = (before ? warningsBefore : all.flatMap(([, one]) => one.warningsBefore)).map(withoutPlace)
    for (const line of warnings) if (!known.includes(withoutPlace(line))) terminal.out(`${node}: ${line}\n`)
  }
  terminal.out(`The files were checked on ${listed(all.map(([node]) => node))}: no errors.\n`)
  for (const line of all.flatMap(([, { plan = [] }]) => plan)) terminal.out(`${clean(line)}\n`)
}

/** Names the files; many scripts are only counted. */
function filesText(files: FileSet): string {
  const names = Object.keys(files)
  const scripts = names.filter(isScript)
  return listed(scripts.length > 2 ? [...names.filter(name => !isScript(name)), `${scripts.length} scripts`] : names)
}

/**
 * The step that writes the files of a node, and reloads them.
 *
 * @param undoMs how long `undo` repeats a refused reload.
 */
export function installStep(
  { to, files, present }: Omit<Delivery, 'record'>,
  undoMs = 0,
): ChangeStep & { result(): TrialResult | null } {
  const names = Object.keys(files)
  const actions = [...(names.length > 0 ? [`write ${filesText(files)}`] : []), ...(to.status ? ['reload'] : [])]
  let result: TrialResult | null = null
  return {
    on: to,
    result: () => result,
    text: actions.join(', ') || 'nothing to do',
    async run(id) {
      result = await to.ask('install', { id, files, from: versionsOf(present) })
    },
    async undo(id) {
      const now = await to.ask('read', { more: names })
      if (names.every(name => versionOf(now.files[name]) !== versionOf(files[name]))) return
      for (const endMs = performance.now() + undoMs; ; await sleep(1000)) {
        try {
          await to.ask('install', { id, files: pick(present, names), from: versionsOf(files), isUndo: true })
          return
        } catch (error) {
          if (error instanceof NodeLost || performance.now() >= endMs) throw error
        }
      }
    },
  }
}
