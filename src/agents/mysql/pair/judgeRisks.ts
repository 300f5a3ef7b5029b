/** Judges what can keep a confirmed row from a replica: settings of the servers, and replicas that Tandem does not know. */
import { type AdviceStep, advise, onEach } from '../../../common/advice.ts'
import { shellWord } from '../../../common/shellWord.ts'
import type { DataProblem } from '../../base/agent.ts'
import type { MysqlSettings } from '../config/settings.ts'
import { type Login, toReseed, toRun } from '../server/adviceCommands.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { type RiskySetting, riskySettings, usualForm } from '../sql/riskySettings.ts'
import type { Memory, Sighting } from './memory.ts'
import { inheritedOf, type RiskRecords, type RowRisk } from './missingRows.ts'
import { unknownReplicasOf } from './unknownReplicas.ts'

export interface FoundRisk extends RowRisk {
  /** False: the server has the other role, so the setting acts only after a move. */
  readonly acts: boolean
  /** Rows that it has dropped stay missing when it is removed. */
  readonly leavesGap: boolean
  /** The statement with which Tandem sets it back. */
  readonly setBack: string | undefined
  readonly cure: readonly AdviceStep[]
}

/** The part of a `Situation` that matters here. */
interface Seen {
  readonly node: string
  readonly own: DatabaseState
  readonly others: ReadonlyMap<string, DatabaseState | undefined>
  readonly settings: Pick<MysqlSettings, 'addresses' | 'semiSync' | 'semiSyncTimeoutMs' | 'acceptedFilters'> & Login
  readonly records?: RiskRecords | undefined
}

/** The databases that answer. */
export const statesOf = ({ node, own, others }: Seen): Map<string, DatabaseState> =>
  new Map([[node, own], ...[...others].flatMap(([name, state]) => (state ? [[name, state] as const] : []))])

/** The node that has the primary, or had it until a planned move made it read-only. */
export function leaderOf(seen: Seen): string | undefined {
  const states = [...statesOf(seen)]
  const isSource = (node: string): boolean => {
    const { host, port } = seen.settings.addresses.get(node) ?? {}
    return states.some(([, { replica }]) => replica?.sourceHost === host && replica?.sourcePort === port)
  }
  const writable = states.find(([, { readOnly, replica }]) => !readOnly && replica === undefined)
  return (writable ?? states.find(([node]) => isSource(node)))?.[0]
}

/** All risks on the servers that answer, whether accepted or not. */
export function findRisks(seen: Seen): FoundRisk[] {
  const [states, leader] = [statesOf(seen), leaderOf(seen)]
  return [...states].flatMap(([node, state]) => {
    const source = state.replica && leader !== undefined && leader !== node ? states.get(leader) : undefined
    const found = riskySettings.flatMap(setting => risksOfSetting(seen, setting, node, state, source, node === leader))
    return node === leader ? [...found, ...otherRisksOfPrimary(seen, node, state)] : found
  })
}

function risksOfSetting(
  { settings }: Seen,
  setting: RiskySetting,
  node: string,
  own: DatabaseState,
  source: DatabaseState | undefined,
  isLeader: boolean,
): FoundRisk[] {
  const { kind, names, on, undo } = setting
  const name = names.find(one => own.values.has(one))
  const acts = on === 'primary' ? isLeader : own.replica !== undefined
  // Tandem sets the variables of semi-sync when it switches semi-sync on.
  const isWaiting = acts && settings.semiSync && own.semiSync?.sourceEnabled === true
  if (name === undefined || (kind === 'confirmation' && !isWaiting)) return []
  const around = { own, source, semiSyncTimeoutMs: settings.semiSyncTimeoutMs, replicas: settings.addresses.size - 1 }
  const value = own.values.get(name)!
  const parts = [setting.risky(value, around) || []].flat()
  const sql = undo?.(name, own.flavour, around)
  return parts.map(part => ({
    node,
    kind,
    setting: `${name}=${part}`,
    rows: setting.kind === 'filter' ? setting.rows(part) : setting.rows,
    acts,
    leavesGap: setting.kind === 'filter' ? !setting.isLatent : kind === 'skip',
    setBack: setting.kind !== 'filter' && setting.isOwn ? sql : undefined,
    cure: cureOf(settings, node, name, own, sql),
  }))
}

function cureOf(login: Login, node: string, name: string, own: DatabaseState, sql: string | undefined): AdviceStep[] {
  if (name === 'gtid_purged') return [toReseed(login, node)]
  if (name === 'server_id')
    return [{ text: 'give each server its own server_id in my.cnf, and restart the one that you change' }]
  if (sql === undefined)
    return [{ text: `to end that, remove ${name} from my.cnf on ${node}, and restart that server` }]
  // A server that is no replica has no threads to stop and start.
  const typed = own.replica ? sql : sql.replace(/^STOP [^;]*; |; START [^;]*$/g, '')
  return [toRun('to end that', login, node, own.flavour, typed), { text: 'if my.cnf has it, remove it there too' }]
}

function otherRisksOfPrimary(seen: Seen, node: string, state: DatabaseState): FoundRisk[] {
  const common = { node, kind: 'confirmation', acts: true, leavesGap: false, setBack: undefined } as const
  const found: FoundRisk[] = []
  if (state.unread !== undefined)
    found.push({
      ...common,
      setting: `a filter of the binary log that Tandem cannot read (${state.unread})`,
      rows: 'any row',
      cure: [
        {
          text: `see to it that the binary log of ${node} can be written, and that Tandem's account has all privileges`,
        },
      ],
    })
  const unknown = seen.settings.semiSync ? unknownReplicasOf(state, statesOf(seen), seen.settings.addresses) : undefined
  if (unknown === undefined) return found
  const [client, word] = state.flavour === 'MariaDB' ? ['mariadb', 'SLAVE'] : ['mysql', 'REPLICA']
  const off = `rpl_semi_sync_${word.toLowerCase()}_enabled = OFF`
  const command = `${client} -e 'STOP ${word} IO_THREAD; SET GLOBAL ${off}; START ${word} IO_THREAD'`
  found.push({
    ...common,
    setting: `a semi-sync replica that Tandem does not know (${unknown.text})`,
    rows: 'the commits that it confirms',
    cure: [
      ...onEach(`to end that, type on ${unknown.hosts.join(' and ')}`, command, unknown.hosts),
      { text: `write ${off} in my.cnf there; a program that reads the binary log must run without semi-sync` },
    ],
  })
  return found
}

/** The risks that concern the replica on `node` now. */
export function risksFor(seen: Seen, node: string, all = findRisks(seen)): FoundRisk[] {
  const leader = leaderOf(seen)
  return all.filter(one => node !== leader && one.acts && one.kind !== 'crash' && [node, leader].includes(one.node))
}

/** A risk as it is stored. */
export const plainRisk = ({ node, kind, setting, rows }: RowRisk): RowRisk => ({ node, kind, setting, rows })

type Standing = 'accepted' | 'inherited' | 'refused'

function standingOf(
  seen: Pick<Seen, 'settings' | 'records'>,
  { kind, setting }: RowRisk,
  all: readonly RowRisk[],
): Standing {
  if (kind !== 'filter') return 'refused'
  if (seen.settings.acceptedFilters?.includes(usualForm(setting))) return 'accepted'
  return inheritedOf(seen.records, all).some(one => one.setting === usualForm(setting)) ? 'inherited' : 'refused'
}

const gapsOf = ({ records }: Pick<Seen, 'records'>, node: string): readonly RowRisk[] =>
  records?.gaps.filter(gap => gap.lacks === node) ?? []

/** Whether that replica may lack rows although it has all GTIDs, and no operator has accepted that. */
export const hasGap = (seen: Pick<Seen, 'settings' | 'records'>, node: string): boolean =>
  gapsOf(seen, node).some(gap => standingOf(seen, gap, []) === 'refused')

const riskText = ({ setting, rows }: RowRisk, where = ''): string =>
  `${setting}${where} can keep ${rows} from the replica`
const gapText = ({ node, setting, rows }: RowRisk): string => `may lack ${rows}, because ${node} had ${setting}`

/** Why the database of this node must not be promoted, whatever its GTIDs say; undefined if nothing of this kind is known. */
export function whyAtRisk(
  situation: Seen & { readonly memory: Memory; readonly sighting: Sighting | undefined },
): string | undefined {
  const { node, own, sighting, memory, others } = situation
  if (own.replica === undefined && memory.role === 'primary') return undefined
  const all = findRisks(situation)
  const isRefused = (risk: RowRisk): boolean => standingOf(situation, risk, all) === 'refused'
  const leader = leaderOf(situation)
  // From a source that still answers, the replica fetches the newest commits first.
  const hasSource = leader !== undefined && others.get(leader) !== undefined
  const now = risksFor(situation, node, all).filter(({ kind }) => !hasSource || kind !== 'confirmation')
  const risk = own.replica && [...now, ...((!hasSource && sighting?.risks) || [])].find(isRefused)
  if (risk !== undefined) return riskText(risk, ` on ${risk.node}`)
  const gap = gapsOf(situation, node).find(isRefused)
  return gap && `it ${gapText(gap)}`
}

/** The rows that the database of `node` may lack although it can be promoted; undefined: none. */
export function rowsGivenUp(seen: Seen, node: string): string | undefined {
  const rows = new Set([...risksFor(seen, node), ...gapsOf(seen, node)].map(risk => risk.rows))
  return rows.size === 0 ? undefined : [...rows].join(', and ')
}

const problemText = (risk: FoundRisk): string =>
  risk.kind === 'crash'
    ? `with ${risk.setting}, a crash of this server can lose ${risk.rows}`
    : `${risk.acts ? '' : 'after a move, '}${riskText(risk)}`

/** What `status` says about the risks, and about the rows that former ones may have dropped. */
export function riskProblems(seen: Seen): DataProblem[] {
  const all = findRisks(seen)
  const gaps = (seen.records?.gaps ?? []).filter(gap => !all.some(risk => risk.acts && isSame(risk, gap)))
  // The key is one line, so the advice has all that the line needs.
  const kept = [...(seen.settings.acceptedFilters ?? []), ...inheritedOf(seen.records, all).map(one => one.setting)]
  const toAccept = ({ setting }: RowRisk): string => {
    const line = [...new Set(kept.filter(one => one !== usualForm(setting))), setting].join(' ')
    return `if that is wanted, write in agents.ini on all nodes: accept_filters = ${line}`
  }
  const problem = (risk: RowRisk, text: string, acts: boolean, cure: readonly AdviceStep[]): DataProblem[] => {
    const standing = standingOf(seen, risk, all)
    if (standing === 'accepted') return []
    const isInherited = standing === 'inherited'
    return [
      {
        level: acts && !isInherited ? 'error' : 'warning',
        text: isInherited ? `${text}; Tandem still takes over, because that was so before its upgrade` : text,
        ...advise(...cure, ...(risk.kind === 'filter' ? [toAccept(risk)] : [])),
      },
    ]
  }
  const forget = 'if you have compared or restored the data yourself, type on each node'
  const toForget = onEach(forget, `rm -f ${shellWord(seen.records?.path ?? '')}`, [...seen.settings.addresses.keys()])
  return [
    ...all.flatMap(risk =>
      problem(risk, `${risk.node}: ${problemText(risk)}`, risk.acts && risk.kind !== 'crash', risk.cure),
    ),
    ...gaps.flatMap(gap =>
      problem(gap, `${gap.lacks} ${gapText(gap)}`, true, [toReseed(seen.settings, gap.lacks), ...toForget]),
    ),
  ]
}

/** The value of a skip changes while transactions are skipped, so only its name counts. */
const keyOf = ({ node, kind, setting }: RowRisk): string =>
  `${node} ${kind === 'skip' ? setting.split('=')[0] : setting}`

export const isSame = (one: RowRisk, other: RowRisk): boolean => keyOf(one) === keyOf(other)
