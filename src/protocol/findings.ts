/** What each code of a finding means: one row for each, the worst first. The compiler refuses a finding whose code has no row. */
import type { AlertKind } from './alertKinds.ts'

/** critical: service or data are at risk now. warning: they are exposed to the next fault. notice: "all well" goes on. */
export type Severity = 'critical' | 'warning' | 'notice'

/** Such as "alpha reports a silent ping node". */
export interface OwnAlert {
  /** While there is a condition of one of these kinds, its alert tells of the finding or of its effect. */
  readonly toldAs?: readonly AlertKind[]
  /** How long the finding must last. Missing: one minute. */
  readonly forMs?: number
  /** Work on a service may cause it. So it must last longer during standby, maintenance and disarm. */
  readonly isOfService?: true
}

export interface Row {
  /** That of an error. A finding with the level `warning` is always a notice. */
  readonly severity: Severity
  /** Completes "alpha reports". */
  readonly what: string
  /** For a finding that brings no advice of its own. */
  readonly advice: string
  /** An alert of its own; the kind of condition that tells of this state; or why there is none. */
  readonly alert: OwnAlert | AlertKind | { readonly none: string }
  /** The page in docs/runbook, if Prometheus has a rule for just this. */
  readonly runbook?: string
  /** Each node learns it from the heartbeats. So the list of another node, which is a moment old, only lends its words. */
  readonly isCommon?: true
  /** An operator has ordered it. */
  readonly isOrder?: true
  /** It lasts until a person acts, and keeps no group from moving. So no command waits for its end. */
  readonly isLasting?: true
  /** Only a status that tests the disk and asks the heartbeat process finds it. */
  readonly needsTest?: true
}

/** How often the findings with `needsTest` are looked for. */
export const testEveryMs = 60_000

const row =
  (severity: Severity) =>
  (what: string, advice: string, alert: Row['alert'] = {}, more: Partial<Row> = {}): Row => ({
    severity,
    what,
    advice,
    alert,
    ...more,
  })
const [critical, warning] = [row('critical'), row('warning')]
const notice = (what: string): Row => row('notice')(what, 'correct that when you have time', { none: 'it is a notice' })

const common = (runbook?: string): Partial<Row> => ({ isCommon: true, ...(runbook && { runbook }) })
const order = { isCommon: true, isOrder: true, runbook: 'TandemLeftInMaintenance' } as const
const ordered = { none: 'an operator has ordered it' }
const lasting = { isLasting: true } as const
const ofCut = { ...common('TandemNodeSilent'), needsTest: true } as const
const told = (...toldAs: readonly AlertKind[]): OwnAlert => ({ toldAs })
const ofService = (...toldAs: readonly AlertKind[]): OwnAlert => ({ toldAs, isOfService: true })
const tested = (kind: AlertKind): OwnAlert => ({ toldAs: [kind], forMs: 2 * testEveryMs })
const soon = { forMs: 10_000 }

const toLinks = 'check the cables, the switch and the firewalls between the nodes'
const toLog = 'the log of that service says more'
const toHistory = '"tandem history" shows what has led to it'
const toRoom = 'make room on that disk, or repair it'
const toSwitch = 'check the power switch, and its fence line in ha.cf'

export const rows = {
  KEEPALIVED: critical('a keepalived that runs beside Tandem', 'end keepalived', soon),
  TWICE: critical('a group on two nodes', toLinks, 'twice', common('TandemGroupTwice')),
  DUPLICATE: critical('a service address on two hosts', toLinks, soon),
  BLOCKED: critical('a stop that has failed', toLog, 'down', common('TandemGroupDown')),
  KEY: warning('heartbeats with another key', 'make authkeys equal', 'dead', common('TandemNodeSilent')),
  DOWN: critical('a group without service', toHistory, 'down', common('TandemGroupDown')),
  'SPLIT-BRAIN': critical('a split brain of DRBD', 'choose the copy that stays', told('alone', 'down')),
  FULL: critical('a full data disk', toRoom, told('full')),
  'COMMITS-WAIT': critical('commits that wait', toLog, ofService('commits')),
  RECORD: critical('writes that wait for the witness', 'bring the witness or the other node back', told('down')),
  STRANGER: critical('a foreign host with a service address', 'remove the address from that host', {}, common()),
  UNANSWERED: critical(
    'a service address that does not answer',
    toLinks,
    told('silent'),
    common('TandemAddressSilent'),
  ),
  'PATCH-FAILED': warning('a round of updates that has stopped', 'type "tandem patch" again', soon, lasting),
  NODE: warning('a node that runs no groups', toHistory, 'dead', common('TandemNodeSilent')),
  ISOLATED: warning('being cut off', toLinks, told('dead', 'down'), common('TandemNodeSilent')),
  SILENT: warning('a silent node that might be alive', toLinks, told('dead'), common('TandemNodeSilent')),
  SILENCE: warning('that it hears no other node', toLinks, told('dead'), common('TandemNodeSilent')),
  VERSION: warning(
    'a node whose heartbeats it cannot read',
    'upgrade that node',
    told('dead'),
    common('TandemNodeSilent'),
  ),
  DISARMED: warning('that fail-over is disarmed', 'arm it when the work is done', ordered, order),
  MAINTENANCE: warning('a maintenance', 'end it when the work is done', ordered, order),
  SICK: warning('a sick node', 'repair the service on that node', told('sick'), common('TandemNodeSick')),
  HALTED: warning('a stopped group', 'start it when the work is done', ordered, order),
  ALONE: warning(
    'a group that cannot fail over',
    '"tandem check --live" may say more',
    'alone',
    common('TandemNoTakeover'),
  ),
  UNKNOWN: warning('a group that is being checked', 'wait a moment', { none: 'it ends by itself' }, common()),
  FAILED: warning('a group that has failed on a node', toLog, 'moved'),
  'INVALID-COPY': warning('an invalid copy of the data', 'let the other copy serve first', {}, common()),
  FILES: warning('files that are not in force', 'correct the files, and reload', told('unfit')),
  DIFFERS: warning('different files on the nodes', 'make the files equal, and reload', {}, common('TandemFilesDiffer')),
  ADDRESS: warning('a fault of a service address', 'check its interface', ofService('silent', 'down')),
  AGENT: warning('a resource without an agent', 'install it, or correct haresources', ofService('alone', 'down')),
  BEAT: warning('a heartbeat process that does not answer', 'restart tandem-beat', told('dead')),
  CHECK: warning('a check that asks the wrong host', 'correct agents.ini', told('sick')),
  CUT: warning('living nodes that do not hear each other', toLinks, tested('dead'), ofCut),
  'ONE-WAY': warning('heartbeats that pass in one direction only', toLinks, tested('dead'), ofCut),
  DATA: warning('a fault of a database', toLog, ofService('alone', 'down', 'dead')),
  DISK: warning('a state folder that cannot be written', toRoom, tested('unfit'), { needsTest: true }),
  DRBD: warning('a fault of DRBD', 'the log of the kernel says more', ofService('alone', 'down')),
  FENCE: warning(
    'a fault of a power switch',
    toSwitch,
    { ...told('fence', 'dead'), forMs: 300_000 },
    { runbook: 'TandemPowerSwitch' },
  ),
  NOT_OFF: warning('a power switch that has not switched off', toSwitch, told('fence'), {
    runbook: 'TandemPowerSwitch',
  }),
  HEARTBEAT: warning('a second machine with the name of a node', 'give one of the two another name'),
  LINK: warning('a heartbeat link that does not work', toLinks, told('link', 'dead'), { runbook: 'TandemLinkDown' }),
  'LOCAL-DATA': warning('data that nothing replicates', 'replicate them', told('alone', 'down')),
  'MOUNT-LINK': warning('a link of an account on the way to a mount point', 'name the real folder in haresources'),
  'OTHER-DATA': warning('settings that would start old data', 'make the settings equal', told('alone', 'down')),
  OWNER: warning(
    'an account that would not own the data',
    'give it the same number on both nodes',
    told('alone', 'down'),
  ),
  PING: warning('a silent ping node', 'check that host, and the network to it'),
  READY: warning(
    'a group that might fail to start',
    '"tandem check --live" tries it again',
    ofService('alone', 'down'),
  ),
  'REPLICA-WAITS': warning('a replica that is held up', toLog, ofService('replication')),
  ROOM: warning('a lack of disk space', toRoom, told('unfit')),
  'SAME-MAC': warning('one hardware address on two nodes', 'give one of them another'),
  UNCHECKED: warning('a resource that cannot be checked', 'let Tandem log in', ofService()),
  UNCONFIRMED: warning(
    'an order that a node has not saved',
    toLinks,
    { none: 'the answer to the order says so' },
    order,
  ),
  WITNESS: warning(
    'a witness that tells of a restore or a record of which the nodes know nothing',
    'remove the witness',
  ),
  PATCH: warning('a round of updates', 'wait for its end', ordered, lasting),
  REMARK: warning('an error of a check', 'correct that; the next run of the check notices it', told('remark'), lasting),
  OPEN: warning('passwords or data that strangers can reach', 'close that', {}, lasting),
  UNEQUAL: warning('different settings of a service on the nodes', 'make the same change on both', {}, lasting),
  ALERT: warning('alerts that cannot be sent', 'correct ha.cf', { none: 'it says that none can be sent' }, lasting),
  CABLE: notice('one cable for all heartbeats'),
  CARRIER: notice('an interface without carrier'),
  CHANGE: notice('an unfinished change of the files'),
  COPY: notice('a resource that Tandem has not started'),
  DRILL: notice('a drill'),
  EVENTS: notice('scheduled events that run nowhere'),
  FENCE_TURN: notice('a turn for fencing that does not fit'),
  'GAVE-WAY': notice('a node that has given a group away'),
  HOOK: notice('a hook that has failed'),
  KEEP: notice('a fault in a kept folder'),
  LATE: notice('late heartbeats'),
  LEASE: notice('a lease that is not exact'),
  LOOKUP: notice('a silent name server'),
  METRICS: notice('metrics that cannot be written'),
  'MOUNT-NAME': notice('a disk that has lost its name'),
  NAGIOS: notice('a setting of Nagios that a move does not suit'),
  NETWORK: notice('a fault of the network'),
  PINGS: notice('nodes that reach different ping nodes'),
  REPAIRS: notice('another program that changes a service address'),
  RESTLESS: notice('a group that moves often'),
  'RP-FILTER': notice('a filter that may drop clients'),
  'SEMI-SYNC': notice('a time of semi-sync that is too short'),
  'SLOW-MANAGER': notice('a delay of tandemd'),
  'SLOW-STOP': notice('a slow stop'),
  SPLIT: notice('probes that get no answer'),
  STATUS: notice('a script whose status is not reliable'),
  TABLES: notice('a table without transactions'),
  UNDONE: notice('commits that were undone'),
  UNIT: notice('a unit that has failed'),
  UPGRADE: notice('an unfinished upgrade'),
  WATCHDOG: notice('a watchdog that is not in use'),
  WRITERS: notice('accounts that can write to a replica'),
} as const satisfies Readonly<Record<string, Row>>

/** A mistake in a file of /etc/ha.d has the code that `tandem check` gives it. */
export type FindingCode = keyof typeof rows | `HA${number}`

const ofFiles = warning('an unsafe line in its files', '"tandem check" shows the line', {}, lasting)
const codes: readonly string[] = Object.keys(rows)

/** A node with a later release may tell of a code that this one lacks. */
export function rowOf(code: string): Row {
  if (Object.hasOwn(rows, code)) return rows[code as keyof typeof rows]
  return /^HA\d+$/.test(code) ? ofFiles : warning(`the error ${code}`, toHistory)
}

/** Lower is worse. */
export const rankOf = (code: string): number => codes.indexOf(codes.includes(code) ? code : 'WITNESS')

/** Undefined if the finding sends no alert of its own. */
export function ownAlertOf(code: string): OwnAlert | undefined {
  const { alert } = rowOf(code)
  return typeof alert === 'string' || 'none' in alert ? undefined : alert
}
