/**
 * All directives of ha.cf, those of Heartbeat 3.0.6 and those of Tandem, with their syntax. A directive either takes effect, or
 * causes a message that says why it does not. An unknown directive is an error, so no line is ignored silently.
 */

import { splitPolicies } from '../common/types.ts'
import { fenceInstead, insteadOfStonith, insteadOfStonithHost } from './fencePrograms.ts'
import { failback, metricsPath, oneOf, type Parsed, path, time, truth, wholeNumber, word } from './values.ts'

export type DirectiveSupport =
  | { readonly is: 'supported' }
  /** Tandem does not need this directive. The operator gets a note. */
  | { readonly is: 'unneeded'; readonly because: string }
  /** The directive has no effect. The operator gets a warning, except for values that match `unless`. */
  | { readonly is: 'ignored'; readonly because: string; readonly fix: string; readonly unless?: RegExp }
  /**
   * The operator may rely on the directive, but Tandem cannot do what it says. This is an error, except for values that match
   * `unless`, as in `crm no`.
   */
  | {
      readonly is: 'refused'
      readonly because: string
      readonly fix: string
      readonly unless?: RegExp
      /** Returns advice that fits the values on this line better than the general `fix`. */
      readonly fixFor?: (values: readonly string[]) => string
    }

/**
 * The values of a directive. `one`: a single value, and the last one in the file wins. `each`: a list. `line`: one value per line.
 */
export type Takes = 'one' | 'each' | 'line'

export interface DirectiveRule {
  readonly takes: Takes
  readonly usage: string
  readonly read: (text: string) => Parsed<unknown>
  readonly support: DirectiveSupport
}

const supported: DirectiveSupport = { is: 'supported' }
const facilities = [
  'auth',
  'authpriv',
  'cron',
  'daemon',
  'ftp',
  'kern',
  'lpr',
  'mail',
  'news',
  'syslog',
  'user',
  'uucp',
  'local0',
  'local1',
  'local2',
  'local3',
  'local4',
  'local5',
  'local6',
  'local7',
  'none',
] as const
const switchedOff = /^(no|n|off|false|0|none)$/i

const one = (
  usage: string,
  read: DirectiveRule['read'] = word,
  support: DirectiveSupport = supported,
): DirectiveRule => ({
  takes: 'one',
  usage,
  read,
  support,
})
const each = (usage: string, support: DirectiveSupport = supported): DirectiveRule => ({
  takes: 'each',
  usage,
  read: word,
  support,
})
const line = (usage: string, support: DirectiveSupport = supported): DirectiveRule => ({
  takes: 'line',
  usage,
  read: word,
  support,
})
const unneeded = (because: string): DirectiveRule => line('...', { is: 'unneeded', because })
const ignored = (usage: string, because: string, fix: string): DirectiveRule =>
  line(usage, { is: 'ignored', because, fix })
const refused = (usage: string, because: string, fix: string, unless?: RegExp): DirectiveRule =>
  line(usage, { is: 'refused', because, fix, ...(unless ? { unless } : {}) })

const oldFence = (usage: string, fixFor: (values: readonly string[]) => string): DirectiveRule =>
  line(usage, { is: 'refused', because: 'Tandem has fence lines for this purpose', fix: fenceInstead, fixFor })
const noSerial = 'Tandem sends heartbeats only over networks'
const ourWire = 'heartbeats of Tandem have a format of their own'
const noCrm = 'Tandem runs the resources in haresources itself, and cannot work with Pacemaker'
const ofPacemaker = 'a setting of Pacemaker, which Tandem does not use'
const journal = 'Tandem writes its log itself, without a logging daemon'

const table = {
  keepalive: one('TIME', time),
  deadtime: one('TIME', time),
  warntime: one('TIME', time),
  initdead: one('TIME', time),
  udpport: one('PORT', wholeNumber(1, 65_535)),
  bcast: each('INTERFACE ...'),
  ucast: line('INTERFACE ADDRESS'),
  ucast6: line('INTERFACE ADDRESS'),
  mcast: line('INTERFACE GROUP PORT TTL LOOP'),
  mcast6: line('INTERFACE GROUP PORT TTL LOOP'),
  node: each('NAME ...'),
  auto_failback: one('on|off|legacy', failback),
  nice_failback: one('on|off', truth),
  logfile: one('PATH', path),
  debugfile: one('PATH', path),
  logfacility: one('FACILITY', oneOf(facilities, 'a syslog facility')),
  cluster: one('NAME'),
  realtime: one('on|off', truth),
  respawn: line('USER PROGRAM ARGUMENT ...'),
  alert: line('mail|program|mon ADDRESS|PROGRAM ...'),
  fence: line('NODE PROGRAM PARAMETER=VALUE ...'),
  failed_stop: one('block|fence', oneOf(['block', 'fence'])),
  watchdog: one('DEVICE', path),
  allow_insecure_auth: one('yes|no', truth),
  unfenced_takeover: one('yes|no', truth),
  split_policy: one('take|ask|wait', oneOf(splitPolicies)),
  ping: each('ADDRESS ...'),
  ping_group: line('NAME ADDRESS ...'),
  deadping: one('TIME', time),
  spare: each('NODE ...'),
  witness: one('NODE'),
  status_group: one('GROUP'),
  metrics: one('FILE', metricsPath),
  announce: one('frames|kernel', oneOf(['frames', 'kernel']), {
    is: 'ignored',
    because: 'Tandem itself always announces service addresses, by gratuitous ARP and IPv6 neighbour advertisements',
    fix: 'remove the line',
    unless: /^frames$/i,
  }),

  hbaping: ignored(
    '...',
    'Tandem does not check storage networks',
    'remove the line; write a ping line if you want Tandem to check the network of the clients',
  ),
  env: ignored('NAME=VALUE', 'resource scripts do not get this variable', 'set it in the script'),
  qserver: ignored('HOST', 'Tandem does not use a quorum server', 'remove the line'),

  stonith: oldFence('TYPE FILE', insteadOfStonith),
  stonith_host: oldFence('HOST TYPE PARAMETER ...', insteadOfStonithHost),
  failfast: refused(
    'USER PROGRAM ARGUMENT ...',
    'Tandem does not reboot the node when the program ends',
    'write "respawn" in place of "failfast" if the node need not reboot',
  ),
  serial: refused(
    'DEVICE',
    noSerial,
    'remove the line, and write a bcast or ucast line for a second interface, such as one with a crossover cable',
  ),
  'ppp-udp': refused('DEVICE ...', noSerial, 'remove the line, and write a bcast line for a second interface'),
  baud: unneeded('Tandem has no serial links'),
  crm: refused('no', noCrm, 'write "crm no", or stay with Pacemaker if your cluster needs it', switchedOff),
  pacemaker: refused('no', noCrm, 'write "pacemaker no", or stay with Pacemaker if your cluster needs it', switchedOff),
  autojoin: refused(
    'none',
    'new nodes cannot join by themselves, because Tandem needs a fixed list of nodes to find the majority',
    'write "autojoin none", and list every node in a node line',
    switchedOff,
  ),

  use_logd: unneeded(journal),
  conn_logd_time: unneeded(journal),
  syslogmsgfmt: unneeded('Tandem always writes its log files in the default format of Heartbeat'),
  log_badpack: unneeded('Tandem always counts and reports datagrams that it refuses'),
  debug: unneeded('Tandem always records its decisions with their reasons'),
  hopfudge: unneeded('nodes do not forward heartbeats'),
  apiauth: unneeded(
    'only root can give orders; the line "status_group GROUP" allows a group of users to read the status',
  ),
  msgfmt: unneeded(ourWire),
  compression: unneeded(ourWire),
  compression_threshold: unneeded(ourWire),
  traditional_compression: unneeded(ourWire),
  max_rexmit_delay: unneeded('Tandem does not send lost heartbeats again: each heartbeat contains the whole state'),
  normalpoll: unneeded('Tandem has no polling interval'),
  uuidfrom: unneeded('Tandem identifies a node by its name'),
  hbgenmethod: unneeded(
    'Tandem always counts its starts in a file in /var/lib/tandem, so there is no method to choose',
  ),
  rtprio: unneeded('Tandem chooses the priority of the heartbeat process (see realtime)'),
  memreserve: unneeded('Tandem does not reserve memory'),
  coredumps: unneeded('core dumps are configured in the operating system'),
  coreroot: unneeded('core dumps are configured in the operating system'),
  record_config_changes: unneeded(ofPacemaker),
  record_pengine_inputs: unneeded(ofPacemaker),
  enable_config_writes: unneeded(ofPacemaker),
  crm_daemon_dir: unneeded(ofPacemaker),
  crmd_spawns_pengine: unneeded(ofPacemaker),
} satisfies Record<string, DirectiveRule>

export type Directive = keyof typeof table
export const directives: Readonly<Record<Directive, DirectiveRule>> = table

/** Directives that had another name in earlier versions of Heartbeat: the old name, and the present one. */
export const renamed: ReadonlyMap<string, Directive> = new Map([['udp', 'bcast']])

export function isDirective(name: string): name is Directive {
  return Object.hasOwn(directives, name)
}
