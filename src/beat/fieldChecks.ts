/**
 * Checks for the fields of the JSON messages between the manager and the heartbeat process. The type `FieldChecks` requires a check
 * for each field, so a new field in `types.ts` does not compile without one.
 */

import { isToldRelease } from '../common/release.ts'
import { laterFlags } from '../common/release05.ts'
import {
  type Assignment,
  type Claim,
  type Counter,
  claimFlags,
  claimStates,
  copyOrders,
  type Epoch,
  invalidities,
  mostGroups,
  mostNamedChecks,
  mostNodes,
  nodeFlags,
  type SuspendingOrder,
  type Suspension,
  type SuspensionDetails,
  splitPolicies,
  surpluses,
  type ToldCopy,
  type ToldRecord,
} from '../common/types.ts'
import { isPrintable } from '../common/untrustedText.ts'
import { highestCounter } from '../membership/claims.ts'
import { mostCounters } from '../membership/counters.ts'
import { mostRecords } from '../membership/records.ts'
import { isFenceTurn, isPeerRequest } from '../membership/report.ts'
import type { WireReport } from './lines.ts'

export type FieldCheck = (value: unknown) => boolean
export type FieldChecks<Shape> = { readonly [Field in keyof Shape]-?: FieldCheck }
export type JsonObject = Readonly<Record<string, unknown>>

/** The first field that fails its check, as text for the log; undefined: all pass. */
export function wrongField(checks: Readonly<Record<string, FieldCheck>>, object: JsonObject, where: string) {
  for (const name in checks) {
    if (checks[name]!(object[name])) continue
    if (name === 'keys') return `${where}: keys cannot be read` // never print a part of a key
    return `${where}: ${name} is ${JSON.stringify(object[name])?.slice(0, 80)}`
  }
  return undefined
}

export const isObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
export const isText: FieldCheck = value => typeof value === 'string' && value !== ''
/** Text that is shown to operators. */
export const isMessage: FieldCheck = value =>
  typeof value === 'string' && value !== '' && value.length <= 2_000 && isPrintable(value)
export const isBoolean: FieldCheck = value => typeof value === 'boolean'
export const isNumber: FieldCheck = value => typeof value === 'number' && Number.isFinite(value)
export const isPositive: FieldCheck = value => isNumber(value) && (value as number) > 0
export const isWhole =
  (highest: number): FieldCheck =>
  value =>
    Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= highest
export const isOneOf =
  (known: readonly unknown[]): FieldCheck =>
  value =>
    known.includes(value)
export const isList =
  (check: FieldCheck, most: number): FieldCheck =>
  value =>
    Array.isArray(value) && value.length <= most && value.every(check)
export const hasFields =
  <Shape>(checks: FieldChecks<Shape>): FieldCheck =>
  value =>
    isObject(value) && wrongField(checks, value, '') === undefined
export const isMissingOr =
  (check: FieldCheck): FieldCheck =>
  value =>
    value === undefined || check(value)

const areFlags = <Name extends string>(names: readonly Name[]): Readonly<Record<Name, FieldCheck>> =>
  Object.fromEntries(
    names.map(name => [name, laterFlags.includes(name) ? isMissingOr(isBoolean) : isBoolean]),
  ) as Record<Name, FieldCheck>

/**
 * Checks the signing keys: secrets in hexadecimal by key number, and the number of the key that signs the heartbeats of this
 * node.
 */
export function isKeys(value: unknown): boolean {
  if (!isObject(value) || !isObject(value['secrets'])) return false
  const secrets = Object.entries(value['secrets'])
  const valid = secrets.every(
    ([id, hex]) => /^\d{1,3}$/.test(id) && Number(id) < 256 && typeof hex === 'string' && /^([0-9a-f]{2})+$/i.test(hex),
  )
  return valid && secrets.some(([id]) => Number(id) === value['send'])
}

/**
 * Checks a counter, such as the number of starts of a node or of moves of a group. The limit is far below the largest safe integer,
 * so that an accepted counter can still grow for years and be saved in the state file.
 */
export const isCounter = isWhole(highestCounter)
const isDigest = isWhole(0xffffffff)
const isEpoch = hasFields<Epoch>({ counter: isCounter, minter: isText })

const isAssignment = hasFields<Assignment>({
  owner: isText,
  epoch: isEpoch,
  by: isOneOf(['policy', 'operator']),
  because: isText, // only shown to operators; a newer manager may have reasons that this version does not know
})

const isClaim = hasFields<Claim>({
  assignment: isAssignment,
  state: isOneOf(claimStates),
  ...areFlags(claimFlags),
  failing: isMissingOr(isWhole(2 ** mostNamedChecks - 1)),
  stopOrders: isCounter,
  contents: isMissingOr(isDigest),
})

const areClaims = isList(
  value => Array.isArray(value) && value.length === 2 && isText(value[0]) && isClaim(value[1]),
  mostGroups,
)

const isSuspendingOrder = hasFields<Omit<SuspendingOrder, 'why'>>({
  epoch: isEpoch,
  endMs: isNumber,
  groups: isList(isText, mostGroups),
})

const isSuspension = hasFields<Omit<Suspension, 'disarmedWhy' | 'maintainedWhy'>>({
  details: isMissingOr(
    hasFields<SuspensionDetails>({
      orders: isList(isSuspendingOrder, mostGroups + 1),
      seen: isList(isEpoch, mostNodes),
    }),
  ),
  isGuess: isMissingOr(isBoolean),
  epoch: isEpoch,
  disarmedEndMs: isNumber,
  maintainedEndMs: isNumber,
  groups: isList(isText, mostGroups),
})

const isRecord = hasFields<ToldRecord>({
  id: isDigest,
  highestBallot: isEpoch,
  ballot: isEpoch,
  only: isMissingOr(isText),
  isInSync: isBoolean,
})

const isCopy = hasFields<ToldCopy>({
  id: isDigest,
  invalid: isMissingOr(isOneOf(invalidities)),
  surplus: isMissingOr(isOneOf(surpluses)),
  choice: isMissingOr(isEpoch),
  order: isMissingOr(isOneOf(copyOrders)),
  isSaved: isBoolean,
  isPartial: isBoolean,
  isVoid: isMissingOr(isBoolean),
  completeAt: isMissingOr(isCounter),
  fedAtS: isMissingOr(isCounter),
  idleSince: isMissingOr(isCounter),
  loneStart: isMissingOr(isCounter),
  partnersLoneStart: isMissingOr(isCounter),
})

export const reportChecks: FieldChecks<WireReport> = {
  ...areFlags(nodeFlags),
  peerRequest: isMissingOr(isPeerRequest),
  fenceTurnMs: isMissingOr(isFenceTurn),
  release: isMissingOr(isToldRelease),
  nodes: isList(isText, mostNodes),
  splitPolicy: isOneOf(splitPolicies),
  configDigest: isDigest,
  groupsDigest: isDigest,
  dead: isList(isText, mostNodes),
  idle: isList(isText, mostNodes),
  pledgedTo: isMissingOr(isList(isText, mostNodes)),
  suspension: isMissingOr(isSuspension),
  records: isMissingOr(isList(isRecord, mostRecords)),
  counters: isMissingOr(isList(hasFields<Counter>({ node: isText, count: isCounter }), mostCounters)),
  copies: isMissingOr(isList(isCopy, 10_000)),
  pings: isWhole(10_000),
  claims: isMissingOr(areClaims),
  changed: isMissingOr(areClaims),
}
