/** `tandem explain`: where a group is, the decision that brought it there, and why other nodes were rejected. */
import { readStatus } from '../../cli/status/statusCommand.ts'
import { fenceWords } from '../../cli/status/statusSentences.ts'
import { span } from '../../common/duration.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Epoch, GroupName } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { groupsMeant } from '../../config/groupNames.ts'
import { shownName } from '../../config/secretParts.ts'
import { eventId, type NodeView } from '../../core/note.ts'
import { inPresentForm } from '../../earlier/history.ts'
import type { HistoryRecord, MoveRecord } from '../../protocol/record.ts'
import type { Cause, GroupStatus, NodeStatus } from '../../protocol/status.ts'
import { failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'
import { causesOf } from '../../views/verdict.ts'
import { type Found, type FoundRecords, findRecords, type ReadOptions, reportSource } from './records.ts'

/** The output of `tandem explain --format json`. Later releases may add fields to version 1, but remove none. */
export interface Explanation {
  readonly schema: 'tandem/explain/v1'
  /** The node that wrote the records. */
  readonly node: string
  readonly source: 'daemon' | 'files'
  readonly group: string
  /** The present state of the group. */
  readonly now?: GroupStatus
  /** What is wrong with it, or with the cluster, as in the status. Missing: nothing. */
  readonly causes?: readonly Cause[]
  /** The record (code `assigned`) of the decision that put the group on its present node; missing if older than all records. */
  readonly decision?: HistoryRecord
  /** Earlier moves, the newest first. */
  readonly before: readonly HistoryRecord[]
  /** When a service address of the group was lost, and when it was back, the newest first. */
  readonly addresses: readonly HistoryRecord[]
  /**
   * The nodes that this node can switch off, and when their power switches were last tested. Missing if ha.cf has no fence line.
   */
  readonly fencing?: readonly NodeStatus[]
}

const movesShown = 6
const addressesShown = 6

/** Runs `tandem explain`. @param name a group, or `last` for the group that moved last. */
export async function explainCommand(name: string, options: ReadOptions, terminal: Terminal): Promise<ExitCode> {
  const fail = failOn(terminal)
  const isLast = name === 'last'
  const [found, status] = await Promise.all([
    findMoves(isLast ? undefined : name, options),
    readStatus(options.runDir, name),
  ])
  if (!found.ok) return fail(found.code, found.why)
  const groups = status.ok ? status.status.groups : []
  // Without a daemon, only the records know the name for people.
  const word = status.ok ? (status.group ?? name) : (found.records.at(-1)?.group ?? name)
  const group = isLast
    ? (found.records.at(-1)?.group ?? groups[0]?.name)
    : (groupsMeant(word, groups)[0]?.name ?? shownName(word))
  if (group === undefined)
    return fail(
      exit.failed,
      'no move is recorded yet, and no group is known: haresources is empty, or the daemon does not answer',
    )
  const moves = isLast ? await findMoves(group, options) : found
  if (!moves.ok) return fail(moves.code, moves.why)
  const now = groups.find(one => one.name === group)
  if (now === undefined && moves.records.length === 0) return fail(exit.usage, noSuchGroup(group, groups))
  reportSource(moves, options, terminal)
  const codes = ['address-lost', 'address-back']
  const addresses = await findRecords(options, { group, codes, limit: addressesShown })
  const node = status.ok ? status.status.node : moves.records.at(-1)!.node
  const fencing = status.ok ? status.status.nodes.filter(({ here, fence }) => !here && fence !== undefined) : []
  const causes = status.ok ? causesOf(status.status, group) : []
  const explanation = {
    ...explain(group, node, now, moves, addresses.ok ? addresses.records : []),
    ...(causes.length > 0 && { causes }),
    ...(fencing.length > 0 && { fencing }),
  }
  const { width } = layoutOf(terminal, options.color)
  terminal.out(options.format === 'json' ? jsonText(explanation) : renderExplain(explanation, width))
  return exit.done
}

/** Reads the latest moves of a group from the history, or those of all groups if `group` is undefined. */
const findMoves = (group: string | undefined, options: ReadOptions): Promise<Found> =>
  findRecords(options, { ...(group === undefined ? {} : { group }), codes: ['assigned'], limit: movesShown + 1 })

function noSuchGroup(group: string, groups: readonly { readonly name: string }[]): string {
  const names = groups.map(({ name }) => name).join(', ')
  return `no group "${group}"${names === '' ? ' in the records' : `; the groups are ${names}`}`
}

/** Builds the explanation for one group. @param moves the last moves of the group, oldest first. */
export function explain(
  group: string,
  node: string,
  now: Explanation['now'],
  moves: Pick<FoundRecords, 'records' | 'source'>,
  addresses: readonly HistoryRecord[] = [],
): Explanation {
  const { records, source } = moves
  const decision = decisionFor(group as GroupName, now, records)
  return {
    schema: 'tandem/explain/v1',
    node,
    source,
    group,
    ...(now === undefined ? {} : { now }),
    ...(decision === undefined ? {} : { decision }),
    before: records.filter(record => record !== decision).toReversed(),
    addresses: addresses.toReversed(),
  }
}

/**
 * Finds the record of the decision that put the group on its present node. It searches for the number of that decision (`epoch`) in
 * the status. After a restart the daemon might not know the number. Then the latest recorded move is used, provided that the group
 * still runs on the node to which that move led.
 */
function decisionFor(
  group: GroupName,
  now: Explanation['now'],
  records: readonly HistoryRecord[],
): HistoryRecord | undefined {
  const last = records.at(-1)
  if (now === undefined) return last
  const event = eventId(group, now.epoch as Epoch)
  const ledHere = last?.move !== undefined && now.on.includes(last.move.to)
  return records.findLast(record => record.event === event) ?? (ledHere ? last : undefined)
}

export function renderExplain(explanation: Explanation, width: number): string {
  const { now, decision, before, addresses, causes = [], fencing = [] } = explanation
  const lines: readonly string[] = [
    ...wrap(where(explanation), width),
    ...causes.flatMap(({ text, fix }) => [
      ...titled('cause', [text], width),
      ...titled('fix', fix ? [fix] : [], width),
    ]),
    '',
    ...(decision?.move === undefined
      ? noDecision(explanation, width)
      : decided(decision, inPresentForm(decision.move), width)),
    ...(now === undefined ? [] : present(now, causes, width)),
    ...titled('fencing', fencing.flatMap(fencingLines), width),
    ...titled('address', addresses.map(addressLine), width),
    ...titled('before', before.map(moveLine), width),
    ...(decision === undefined
      ? []
      : ['', ...wrap(`to see how long each phase took, type: tandem timeline ${decision.event}`, width)]),
  ]
  return lines.map(line => `${line.trimEnd()}\n`).join('')
}

const leadSize = 10

/** Lays out a section, with the title at the left and the texts beside it. A tab in a text splits it into two columns. */
function titled(title: string, texts: readonly string[], width: number): string[] {
  const rows = texts.map(text => (text.includes('\t') ? text.split('\t') : ['', text]) as [string, string])
  const column = Math.min(30, Math.max(...rows.map(([name]) => name.length)))
  const lines = rows.flatMap(([name, text]) => {
    const head = column === 0 ? '' : `${name.padEnd(column)}  `
    const hang = ' '.repeat(column + 2)
    const [first = '', ...rest] = wrap(text, width - leadSize - hang.length, width - leadSize - head.length)
    return [`${head}${first}`, ...rest.map(line => `${hang}${line}`)]
  })
  return lines.map((line, i) => `${(i === 0 ? title : '').padEnd(leadSize)}${line}`)
}

function where({ group, now, decision }: Explanation): string {
  if (now === undefined)
    return `according to the newest record, ${group} should run on ${decision?.move?.to ?? 'no node'}`
  const since = now.sinceS === undefined ? '' : `, for ${span(now.sinceS)}`
  const on = listed(now.on)
  switch (now.state) {
    case 'running':
    case 'alone':
      return `${group} runs on ${on}${since}${now.state === 'alone' ? `; no other ${now.sickOn?.length ? 'healthy ' : ''}node can run it` : ''}`
    case 'stopped':
      return `${group} runs on no node${since}; it should run on ${now.owner}`
    case 'halted':
      return `${group} runs on no node${since}: an operator has stopped it`
    case 'failed':
      return `${group} runs on no node${since}: it failed on ${listed(now.failedOn)}`
    case 'stuck':
      return `only a part of ${group} runs on ${on}${since}`
    case 'blocked':
      return `${group} is blocked on ${on}${since}: a stop failed`
    case 'unknown':
      return `it is unknown whether ${group} runs on ${on === '' ? now.owner : on}`
    case 'starting':
    case 'stopping':
      return `${group} is ${now.state} on ${on}${since}; it should run on ${now.owner}`
  }
}

function decided({ time, event, node }: HistoryRecord, move: MoveRecord, width: number): string[] {
  const { minter } = move.epoch
  const by = move.decidedHere ? node : move.toldBy === minter ? minter : `${minter}, as reported by ${move.toldBy}`
  const line = move.from === move.to ? `it stays on ${move.to}` : `from ${move.from} to ${move.to}`
  return [
    ...titled(
      'decision',
      [
        `${event}, ${line}: ${move.because}`,
        `by ${by}, ${move.earlier ? 'before ' : ''}${dayOf(time)} ${clockOf(time)}`,
      ],
      width,
    ),
    ...titled('rule', [`${move.rule}: ${move.ruleText}`], width),
    ...titled(
      'facts',
      move.inputs.map(view => `${view.node}\t${viewText(view)}`),
      width,
    ),
    ...titled('rejected', rejectedTexts(move), width),
  ]
}

function rejectedTexts({ rejected, decidedHere, epoch }: MoveRecord): readonly string[] {
  if (!decidedHere) return [`the alternatives are recorded only on ${epoch.minter}: type the same command there`]
  if (rejected.length === 0) return ['no alternatives: no other node is allowed to run the group']
  return rejected.map(({ choice, node, why }) => `${choice === 'stay' ? 'leave it on' : 'give it to'} ${node}: ${why}`)
}

function viewText(view: NodeView): string {
  const { here, health, silentMs = 0, votes, pingMs, pings, claim, remarks = [] } = view
  const words = [
    here ? 'this node' : `${health}`,
    ...(health !== 'late' && health !== 'dead' ? [] : [`silent for ${span(silentMs / 1000)}`]),
    ...(votes === undefined ? [] : [`dead according to ${votes} node${votes === 1 ? '' : 's'}`]),
    ...(pingMs === undefined ? [] : [`ping answered ${span(pingMs / 1000)} ago`]),
    ...(pings === undefined ? [] : [`reaches ${pings} ping node${pings === 1 ? '' : 's'}`]),
    ...(claim === undefined ? [] : [`group ${claim}${health === 'dead' ? ' when last heard' : ''}`]),
    ...remarks,
  ]
  return words.join(', ')
}

/** The section "decision" of the output, if the history of this node does not say how the group came to its present node. */
function noDecision({ now, group, node }: Explanation, width: number): string[] {
  if (now === undefined) return titled('decision', ['not in the records'], width)
  if (now.epoch.counter === 0) return titled('decision', [`none: the group has never moved; ${now.because}`], width)
  const event = `${group}/${now.epoch.counter}.${now.epoch.minter}`
  const texts = [
    `${event}: ${now.because}`,
    `the details are not in the records of ${node}; to see them, type the same command on ${now.epoch.minter}`,
  ]
  return titled('decision', texts, width)
}

/** The present state of the group: what is wrong, what to do, and what happens if its node dies. */
function present({ why, fix, failback, ifDies }: GroupStatus, causes: readonly Cause[], width: number): string[] {
  return titled(
    'now',
    [
      ...(why === undefined || causes.length > 0 ? [] : [why]),
      ...(fix === undefined || causes.length > 0 ? [] : [`fix: ${fix}`]),
      ...(failback ? [`it ${failback.why}`] : []),
      ifDies,
    ],
    width,
  )
}

const fencingLines = (node: NodeStatus): string[] =>
  [fenceWords(node), ...(node.fence?.problems ?? []).map(({ text }) => clean(text))].map(
    text => `${node.name}\t${text}`,
  )

const addressLine = ({ time, text }: HistoryRecord): string =>
  `${dayOf(time)} ${clockOf(time).slice(0, 8)}\t${clean(text)}`

function moveLine({ time, event, move, text }: HistoryRecord): string {
  const moved = move === undefined ? clean(text) : `${move.from} -> ${move.to}: ${move.because}`
  return `${move?.earlier ? 'before ' : ''}${dayOf(time)} ${clockOf(time).slice(0, 8)}\t${moved} [${event}]`
}
