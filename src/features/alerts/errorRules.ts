/** For each error of `tandem status`: which alert tells of it, or why none does. A test fails if a code has no row. */
import type { AlertKind } from './kinds.ts'

export interface Alerted {
  /** Completes "alpha reports" and "alpha no longer reports". */
  readonly what: string
  /** While there is a condition of one of these kinds, its alert tells of the error or of its effect, and the error gets none. */
  readonly toldAs?: readonly AlertKind[]
  /** How long the error must last. Missing: one minute. */
  readonly forMs?: number
  /** Work on a service may cause it. So it must last longer during standby, maintenance and disarm. */
  readonly isOfService?: true
  /** Only a status that tests the disk and asks the heartbeat process shows it. */
  readonly needsTest?: true
}

export type ErrorRule = Alerted | { readonly noAlert: string }

/** How often the errors with `needsTest` are looked for. */
export const testEveryMs = 60_000

const tested = { needsTest: true, forMs: 2 * testEveryMs } as const
const ofService = { isOfService: true, toldAs: ['alone', 'down'] } as const

export const errorRules: Readonly<Record<string, ErrorRule>> = {
  ADDRESS: { what: 'a fault of a service address', isOfService: true, toldAs: ['silent', 'down'] },
  AGENT: { what: 'a resource without an agent', ...ofService },
  ALERT: { noAlert: 'it says that no alert can be sent' },
  BEAT: { what: 'a heartbeat process that does not answer', toldAs: ['dead'] },
  CHECK: { what: 'a check that asks the wrong host', toldAs: ['sick'] },
  'COMMITS-WAIT': { what: 'commits that wait', isOfService: true, toldAs: ['commits'] },
  CUT: { what: 'living nodes that do not hear each other', toldAs: ['dead'], ...tested },
  DATA: { what: 'a fault of a database', isOfService: true, toldAs: ['alone', 'down', 'dead'] },
  DIFFERS: { what: 'different files on the nodes' },
  DISARMED: { noAlert: 'an operator has ordered it, and it ends by itself after a reminder' },
  DISK: { what: 'a state folder that cannot be written', toldAs: ['unfit'], ...tested },
  DRBD: { what: 'a fault of DRBD', ...ofService },
  DUPLICATE: { what: 'a service address on two hosts', forMs: 10_000 },
  FENCE: { what: 'a fault of a power switch', toldAs: ['fence', 'dead'], forMs: 5 * 60_000 },
  FILES: { what: 'files that are not in force', toldAs: ['unfit'] },
  FULL: { what: 'a full data disk', toldAs: ['full'] },
  HEARTBEAT: { what: 'a second machine with the name of a node' },
  'INVALID-COPY': { what: 'an invalid copy of the data' },
  ISOLATED: { what: 'being cut off', toldAs: ['dead', 'down'] },
  KEEPALIVED: { what: 'a keepalived that runs beside Tandem', forMs: 10_000 },
  LINK: { what: 'a heartbeat link that does not work', toldAs: ['link', 'dead'] },
  'LOCAL-DATA': { what: 'data that nothing replicates', toldAs: ['alone', 'down'] },
  MAINTENANCE: { noAlert: 'an operator has ordered it, and it ends by itself after a reminder' },
  'MOUNT-LINK': { what: 'a link of an account on the way to a mount point' },
  NOT_OFF: { what: 'a power switch that has not switched off', toldAs: ['fence'] },
  'ONE-WAY': { what: 'heartbeats that pass in one direction only', toldAs: ['dead'], ...tested },
  OPEN: { what: 'passwords or data that strangers can reach' },
  PING: { what: 'a silent ping node' },
  READY: { what: 'a group that might fail to start', ...ofService },
  'OTHER-DATA': { what: 'settings that would start old data', toldAs: ['alone', 'down'] },
  OWNER: { what: 'an account that would not own the data', toldAs: ['alone', 'down'] },
  RECORD: { what: 'writes that wait for the witness', toldAs: ['down'] },
  REMARK: { what: 'an error of a check', toldAs: ['remark'] },
  'REPLICA-WAITS': { what: 'a replica that is held up', isOfService: true, toldAs: ['replication'] },
  ROOM: { what: 'a lack of disk space', toldAs: ['unfit'] },
  'SAME-MAC': { what: 'one hardware address on two nodes' },
  SICK: { what: 'a sick node', toldAs: ['sick'] },
  SILENCE: { what: 'that it hears no other node', toldAs: ['dead'] },
  SILENT: { what: 'a silent node that might be alive', toldAs: ['dead'] },
  'SPLIT-BRAIN': { what: 'a split brain of DRBD', toldAs: ['alone', 'down'] },
  STRANGER: { what: 'a foreign host with a service address' },
  UNANSWERED: { what: 'a service address that does not answer', toldAs: ['silent'] },
  UNCHECKED: { what: 'a resource that cannot be checked', isOfService: true },
  UNCONFIRMED: {
    noAlert: 'the answer to the order says so, and a node that is dead or cannot save it has its own alert',
  },
  VERSION: { what: 'a node whose heartbeats it cannot read', toldAs: ['dead'] },
  WITNESS: { what: 'a witness that tells of a restore or a record of which the nodes know nothing' },
}

/** An error without a row gets an alert too. */
export const ruleOf = (code: string): ErrorRule => errorRules[code] ?? { what: `the error ${code}` }

export const needsTest = (code: string): boolean => 'needsTest' in ruleOf(code)
