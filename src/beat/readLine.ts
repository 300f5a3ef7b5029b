/**
 * Checks each line between the manager and the heartbeat process before it is used. A bad line is logged and ignored. The
 * heartbeat process parses input from the network, and the manager runs as root: a heartbeat process that an attacker controls
 * must not be able to end the manager, or make it save state that cannot be read again.
 */
import { mostGroups, mostNodes, type Timing } from '../common/types.ts'
import type { Link } from '../config/settings.ts'
import type { LeaseTerms } from '../membership/beatState.ts'
import type { Hearing, PathStats, PeerHearing, PeerStats } from '../membership/beatStats.ts'
import {
  type FieldCheck,
  type FieldChecks,
  hasFields,
  isBoolean,
  isCounter,
  isKeys,
  isList,
  isMessage,
  isMissingOr,
  isNumber,
  isObject,
  isOneOf,
  isPositive,
  isText,
  isWhole,
  type JsonObject,
  reportChecks,
  wrongField,
} from './fieldChecks.ts'
import type { BeatSettings, BeatStats, FromBeat, LinkStats, ToBeat, WireHeard } from './lines.ts'
import { parseLine } from './wireNames.ts'

export type ReadLine = ToBeat | { readonly problem: string }

/** Called in the heartbeat process: parses and checks a line from the manager. */
export function readLine(text: string): ReadLine {
  let line: unknown
  try {
    line = parseLine(text)
  } catch {
    return { problem: 'not JSON' }
  }
  if (!isObject(line)) return { problem: 'not an object' }
  const problem = problemToBeat(line)
  return problem === undefined ? (line as unknown as ToBeat) : { problem }
}

function problemToBeat(line: JsonObject): string | undefined {
  switch (line['type']) {
    case 'settings':
      if (!isObject(line['settings'])) return 'settings is not an object'
      return wrongField(settingsChecks, line['settings'], 'settings')
    case 'report':
      if (!isObject(line['report'])) return 'report is not an object'
      return (
        wrongField(reportChecks, line['report'], 'report') ?? wrongField({ activeAtMs: isNumber }, line, 'report line')
      )
    case 'alive':
      return wrongField(aliveChecks, line, 'alive')
    case 'terms':
      return wrongField({ terms: isMissingOr(hasFields(termsChecks)) }, line, 'terms')
    case 'stats?':
    case 'left':
    case 'end':
      return undefined
    default:
      return `unknown type ${JSON.stringify(line['type'])}`
  }
}

const aliveChecks: FieldChecks<Omit<Extract<ToBeat, { type: 'alive' }>, 'type'>> = {
  activeAtMs: isNumber,
  mayBatch: isMissingOr(isBoolean),
  skipUntilMs: isMissingOr(isNumber),
  takenAtMs: isMissingOr(isNumber),
  supportMs: isMissingOr(isNumber),
}

const termsChecks: FieldChecks<LeaseTerms> = {
  keepaliveMs: isMissingOr(isPositive),
  warntimeMs: isPositive,
  deadtimeMs: isPositive,
  needsPing: isBoolean,
  hasWitness: isBoolean,
  hasServices: isMissingOr(isBoolean),
  away: isMissingOr(isList(isText, mostNodes)),
  lost: isMissingOr(isList(isText, mostNodes)),
}

/** The highest number of links: enough for one `ucast` line for each node on each of 16 interfaces. */
const mostLinks = 16 * mostNodes
/** The highest number of addresses in one group. */
const mostAddresses = 1_000

const settingsChecks: FieldChecks<BeatSettings> = {
  clusterName: isText,
  self: isText,
  nodes: isList(isText, mostNodes),
  witness: isMissingOr(isText),
  timing: hasFields<Omit<Timing, 'initdeadMs'>>({
    keepaliveMs: isPositive,
    warntimeMs: isPositive,
    deadtimeMs: isPositive,
    exactLease: isMissingOr(isBoolean),
  }),
  leaseLeftMs: isMissingOr(isNumber),
  links: isList(isLink, mostLinks),
  gen: isCounter,
  genGuessed: isBoolean,
  keys: isMissingOr(isKeys),
  groups: isList(isText, mostGroups),
  avoid: isMissingOr(isList(isText, mostGroups * mostAddresses)),
}

function isLink(value: unknown): boolean {
  const common = { name: isText, device: isText, port: isWhole(65_535) }
  if (!isObject(value) || !hasFields(common)(value)) return false
  switch (value['kind'] as Link['kind']) {
    case 'bcast':
      return true
    case 'ucast':
      return isText(value['peer'])
    case 'mcast':
      return hasFields({ group: isText, ttl: isWhole(255), loop: isBoolean })(value)
    default:
      return false
  }
}

/** Called in the manager: checks a line from the heartbeat process. */
export function readFromBeat(value: unknown): FromBeat | { readonly problem: string } {
  if (!isObject(value)) return { problem: 'not an object' }
  const type = value['type']
  if (typeof type !== 'string' || !Object.hasOwn(fromBeatChecks, type))
    return { problem: `unknown type ${JSON.stringify(type)}` }
  const { heard } = value
  const problem =
    type === 'heard' && isObject(heard)
      ? wrongField(heardChecks, heard, type)
      : wrongField(fromBeatChecks[type as FromBeat['type']], value, type)
  return problem === undefined ? (value as unknown as FromBeat) : { problem }
}

/** Checks a time in milliseconds since the host started. The upper limit equals thousands of years. */
const isInstant: FieldCheck = value => isNumber(value) && (value as number) >= 0 && (value as number) < 2 ** 48
const isBoot: FieldCheck = value => typeof value === 'string' && /^[0-9a-f]{32}$/.test(value)
const isPid: FieldCheck = value => isWhole(2 ** 22)(value) && value !== 0
const isNullOr =
  (check: FieldCheck): FieldCheck =>
  value =>
    value === null || check(value)
const areCounts: FieldCheck = value => isObject(value) && Object.values(value).every(isCounter)

const heardChecks: FieldChecks<WireHeard> = {
  from: isText,
  gen: isCounter,
  boot: isBoot,
  seq: isCounter,
  atMs: isInstant,
  saidAtMs: isNumber, // negative when the peer sent it before this host started
  link: isText,
  echoedSentAtMs: isMissingOr(isInstant),
  managerAgeMs: isInstant,
  realtime: isBoolean,
  deadtimeMs: isInstant,
  keepaliveMs: isInstant,
  report: isMissingOr(hasFields(reportChecks)),
  sameReport: isMissingOr(isOneOf([true])),
  earlierAtMs: isMissingOr(isList(isInstant, 1_000)),
  readMarkAtMs: isMissingOr(isInstant),
}

const isPathStats = hasFields<PathStats>({
  link: isText,
  up: isBoolean,
  received: isCounter,
  copies: isCounter,
  lost: isCounter,
  longestGapMs: isNumber,
  recentGapMs: isNumber,
  silentMs: isNullOr(isNumber),
})

const isPeerStats = hasFields<PeerStats>({
  node: isText,
  gen: isNullOr(isCounter),
  countsMe: isBoolean,
  paths: isList(isPathStats, mostLinks),
  sources: isMissingOr(isList(isText, mostLinks)),
})

const isLinkStats = hasFields<LinkStats>({
  link: isText,
  open: isBoolean,
  own: isBoolean,
  where: value => value === '' || isMessage(value),
  sent: isCounter,
  sendErrors: isCounter,
  error: isMissingOr(isMessage),
})

const isStats = hasFields<BeatStats>({
  pid: isPid,
  gen: isCounter,
  boot: isBoot,
  sent: isCounter,
  longestLateMs: isNumber,
  pauses: isCounter,
  refused: areCounts,
  peers: isList(isPeerStats, mostNodes),
  links: isList(isLinkStats, mostLinks),
  isKeyShared: isMissingOr(isBoolean),
  watchdog: isMissingOr(isBoolean),
})

const isPeerHearing = hasFields<PeerHearing>({
  node: isText,
  proven: isBoolean,
  ageMs: isNumber,
  forMs: isNumber,
  hears: isList(hasFields({ node: isText, ageMs: isNumber }), mostNodes),
})

const isHearing = hasFields<Hearing>({ awakeMs: isNullOr(isNumber), words: isList(isPeerHearing, mostNodes) })

type LineOf<Type> = Omit<Extract<FromBeat, { readonly type: Type }>, 'type'>

const fromBeatChecks: { readonly [Type in FromBeat['type']]: FieldChecks<LineOf<Type>> } = {
  hello: {
    pid: isPid,
    hasSettings: isBoolean,
    gen: isMissingOr(isCounter),
    boot: isMissingOr(isBoot),
    keys: isMissingOr(isKeys),
    realtime: isBoolean,
    watchdog: isMissingOr(isBoolean),
  },
  gen: { gen: isCounter },
  heard: { heard: hasFields(heardChecks) },
  link: { peer: isText, link: isText, up: isBoolean },
  readMark: { atMs: isInstant, lateMs: isNumber },
  unproven: { peer: isText, atMs: isInstant, nodes: isList(isText, mostNodes) },
  unreadable: { peer: isText, gen: isCounter, atMs: isInstant },
  twin: { atMs: isInstant },
  trouble: {
    code: isText, // a newer heartbeat process may send codes that this version does not know
    text: isMessage,
    peer: isMissingOr(isText),
    link: isMissingOr(isText),
    source: isMissingOr(isText),
  },
  stats: { stats: isStats, hearing: isMissingOr(isHearing) },
}
