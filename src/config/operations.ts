/** How one resource is monitored, started and stopped: the keys of agents.ini, their defaults, and the resulting values. */
import { exactSpan } from '../common/duration.ts'
import type { FailureLimits } from '../common/types.ts'
import { type Check, type CheckTarget, readCheck, readHostName, readStatuses, readUser } from './check.ts'
import type { ProblemText } from './problem.ts'
import { parseDuration, truth, wholeNumber } from './values.ts'

/** The type of a value in agents.ini. A `secret` is a text that no output shows. Of a `command`, only the program is shown. */
export type KeyKind = 'time' | 'time or off' | 'count' | 'switch' | 'text' | 'secret' | 'command'

/** A parsed value of agents.ini. A time is a number of milliseconds, or `off`. */
export type KeyValue = number | boolean | string

export interface AgentKey {
  readonly name: string
  readonly kind: KeyKind
  /** The default value, in the notation of agents.ini. Undefined: there is no default, or it depends on the agent. */
  readonly default: string | undefined
  /** A short description for agents.ini(5) and `tandem agent describe`. */
  readonly summary: string
  /** `NAME.NODE` is a key too, for that node alone. */
  readonly isPerNode?: true
  /** Used in place of the usual reader of `kind`. */
  readonly read?: (text: string) => ReadValue
}

/** The keys that every resource has. Some agents have more keys, and declare them in the same form. */
export const operationKeys = [
  {
    name: 'monitor_interval',
    kind: 'time or off',
    default: '10s',
    summary: 'time between two checks of a running resource; off: the resource is not checked',
  },
  {
    name: 'monitor_timeout',
    kind: 'time',
    default: undefined,
    summary: 'time limit for a check; after two checks in a row that take longer, the resource counts as failed',
  },
  {
    name: 'start_timeout',
    kind: 'time',
    default: undefined,
    summary: 'time limit for a start; a start that takes longer counts as failed',
  },
  {
    name: 'stop_timeout',
    kind: 'time',
    default: undefined,
    summary:
      'time limit for a stop; a stop that takes longer counts as failed, and then no node starts the group until a repetition of the stop succeeds, or you type "tandem clear" on the node where it failed',
  },
  {
    name: 'retries',
    kind: 'count',
    default: '2',
    summary: 'how often a failed resource is restarted on the same node before its group moves to another node',
  },
  {
    name: 'failover_limit',
    kind: 'count',
    default: '3',
    summary:
      'how many times a group is allowed to move because a resource keeps failing. It moves only to nodes where it has not failed. A group that is down is tried again, with growing pauses. If this key is written, those attempts obey it, and the failed resource may stay stopped until you type "tandem clear" there',
  },
  {
    name: 'forget_after',
    kind: 'time',
    default: '1h',
    summary: 'failures that are older than this do not count for retries and failover_limit',
  },
] as const satisfies readonly AgentKey[]

/** The keys of a check, which any resource can have. The others need the first; some need a check of the kind `onlyFor`. */
export const checkKeys: readonly (AgentKey & { readonly onlyFor?: CheckTarget['by'] })[] = [
  {
    name: 'check',
    kind: 'text',
    default: undefined,
    summary:
      'shows whether the resource works, after its start and then at each monitor_interval. tcp://HOST:PORT must accept a connection; http://... or https://... must answer with an accepted status; command PROGRAM ARGUMENTS must end with exit code 0 (no shell runs it, but quotes work as in a shell). If the service does not let the command in, it may print "tandem-refused: REASON" and end with 0; that is an error in the status, but no failure',
    read(text) {
      const read = readCheck(text)
      return 'bad' in read ? read : { value: text }
    },
  },
  {
    name: 'rise',
    kind: 'count',
    default: '1',
    summary: 'how often in a row the check must pass before a start is complete, or a sick node is healthy again',
    read: wholeNumber(1, 1_000),
  },
  {
    name: 'fall',
    kind: 'count',
    default: '2',
    summary: 'how often in a row the check must fail before the resource counts as failed, or the node as sick',
    read: wholeNumber(1, 1_000),
  },
  {
    name: 'check_timeout',
    kind: 'time',
    default: undefined,
    summary:
      'time limit for the check; default: monitor_timeout if that is written, otherwise monitor_interval, but at least 1s and at most 5s',
  },
  {
    name: 'check_certificate',
    kind: 'switch',
    default: 'on',
    summary: 'on: the certificate of an https check must be valid; off: any certificate is accepted',
  },
  {
    name: 'check_host',
    kind: 'text',
    default: undefined,
    summary:
      'the name of the web site, for the header Host, for TLS (SNI) and for the certificate; the connection still goes to the host of the URL',
    read: readHostName,
    onlyFor: 'http',
  },
  {
    name: 'check_status',
    kind: 'text',
    default: undefined,
    summary: 'the accepted HTTP statuses: one (200), a class (2xx) or a list (200,401); default: 200 to 399',
    read: readStatuses,
    onlyFor: 'http',
  },
  {
    name: 'check_text',
    kind: 'text',
    default: undefined,
    summary: 'text that the first 512 KiB of the page must contain',
    onlyFor: 'http',
  },
  {
    name: 'check_user',
    kind: 'text',
    default: undefined,
    summary: 'the user who runs a command, with the groups of that user and with HOME, USER and LOGNAME; default: root',
    read: readUser,
    onlyFor: 'command',
  },
]

/** The interval of a `healthy::` resource, unless agents.ini sets one. Clients wait while a failure is not noticed. */
export const healthIntervalMs = 2_000

/** The key for the section of one resource. */
export const nameKey: AgentKey = {
  name: 'name',
  kind: 'text',
  default: undefined,
  summary: 'a short name for one resource in the status, on the web page and in the log; changing it restarts nothing',
}

export const compareKey: AgentKey = {
  name: 'compare',
  kind: 'text',
  default: undefined,
  summary:
    'the nodes compare all that a service needs, and "tandem sync" brings it. Write further packages, and further files and folders with their full paths. With ! before it, a path, package or account may differ; ? marks a path that an account has chosen, which root does not replace; off: nothing is compared',
  read(text) {
    const wrong =
      text === 'off'
        ? undefined
        : text.split(/\s+/).find(word => word === 'off' || !/^([!?]?\/.|!?[a-z\d][\w.+-]*$)/i.test(word))
    if (wrong === undefined) return { value: text }
    const fix = 'write words such as /etc/ssl/shop.pem, !/etc/shop/local.conf or imagemagick, or only the word off'
    return { bad: { text: `"${wrong}" is no full path and no package`, why: 'blanks separate the words', fix } }
  },
}

type OperationKey = (typeof operationKeys)[number]['name']

type ReadValue = { readonly value: KeyValue } | { readonly bad: ProblemText }

const whyNoLonger = 'the longest time here is one day'

/** Parses a time. A blank inside is an error, and the message suggests the time without it: `5min` for `5 min`. */
function readTime(text: string): ReadValue {
  const parsed = parseDuration(text, whyNoLonger)
  if ('value' in parsed) return parsed
  const joined = text.replace(/\s+/g, '')
  const pointed = joined.replace(',', '.')
  if (/^\d+,\d/.test(joined) && 'value' in parseDuration(pointed)) {
    const thousands = /^\d+,\d{3}(?!\d)/.test(joined) ? `, or ${joined.replace(',', '')}` : ''
    const why = 'a number has a decimal point, and no comma'
    return { bad: { text: `"${text}" has a comma`, why, fix: `write ${pointed}${thousands}` } }
  }
  if (joined === text) return parsed
  const again = parseDuration(joined, whyNoLonger)
  return { bad: { ...parsed.bad, fix: 'value' in again ? `write ${joined}` : again.bad.fix } }
}

const readers: Readonly<Record<KeyKind, (text: string) => ReadValue>> = {
  time: readTime,
  'time or off': text => (/^(off|never|no|0)$/i.test(text) ? { value: 'off' } : readTime(text)),
  count: wholeNumber(0, 1_000),
  switch: truth,
  text: text => ({ value: text }),
  secret: text => ({ value: text }),
  command: text => ({ value: text }),
}

/** Whether a key as written in agents.ini is this one. */
export const isKey = ({ name, isPerNode }: AgentKey, written: string): boolean =>
  written === name || (isPerNode === true && written.startsWith(`${name}.`))

export const readKeyValue = ({ kind, read = readers[kind] }: AgentKey, text: string): ReadValue => read(text)

export interface Operations extends FailureLimits {
  readonly monitorIntervalMs: number | 'off'
  /** The three timeouts. If one is undefined, the default for this kind of agent applies. */
  readonly monitorTimeoutMs: number | undefined
  readonly startTimeoutMs: number | undefined
  readonly stopTimeoutMs: number | undefined
  readonly check?: Check
  /** See shortNames.ts. */
  readonly shortName?: string
  /** The words of `compareKey`. */
  readonly compare?: readonly string[]
  /** The settings that only this agent has, by their key in agents.ini. A key that is not in the file has its default. */
  readonly own: ReadonlyMap<string, KeyValue>
  /** Passwords, by their key in agents.ini. Only the agent uses them, and no output shows them. */
  readonly secrets: ReadonlyMap<string, string>
}

type Field = Exclude<keyof Operations, 'own' | 'secrets' | 'isLimitWritten' | 'shortName' | 'check' | 'compare'>
const fields: Readonly<Record<OperationKey, Field>> = {
  monitor_interval: 'monitorIntervalMs',
  monitor_timeout: 'monitorTimeoutMs',
  start_timeout: 'startTimeoutMs',
  stop_timeout: 'stopTimeoutMs',
  retries: 'retries',
  failover_limit: 'failoverLimit',
  forget_after: 'forgetAfterMs',
}

/**
 * Returns the settings of a resource. Each key without a value has its default.
 *
 * @param values the values from agents.ini by key, as parsed by `readKeyValue`.
 * @param declared the keys that only the agent of this resource has.
 */
export function operationsWith(values: ReadonlyMap<string, KeyValue>, declared: readonly AgentKey[]): Operations {
  const valueFor = (key: AgentKey): KeyValue | undefined => values.get(key.name) ?? defaultOf(key)
  const common = Object.fromEntries(operationKeys.map(key => [fields[key.name], valueFor(key)]))
  const own = new Map<string, KeyValue>()
  const secrets = new Map<string, string>()
  for (const key of declared) {
    for (const [name, value] of values) if (key.isPerNode && isKey(key, name)) own.set(name, value)
    const value = valueFor(key)
    if (value === undefined) continue
    if (key.kind === 'secret') secrets.set(key.name, String(value))
    else own.set(key.name, value)
  }
  const limit = values.has('failover_limit') && ({ isLimitWritten: true } as const)
  const named = values.has(nameKey.name) && { shortName: String(values.get(nameKey.name)) }
  const compared = values.has(compareKey.name) && { compare: String(values.get(compareKey.name)).split(/\s+/) }
  // The cast is safe: each value was parsed according to the `kind` of its key, so it has the type of its field.
  const usual = common as unknown as Pick<Operations, Field>
  const check = values.has('check') ? checkWith(checkKeys.map(valueFor), usual) : undefined
  return { ...usual, ...limit, ...named, ...compared, ...(check && { check }), own, secrets }
}

/** @param values those of `checkKeys`, in that order. */
function checkWith(
  [text, rise, fall, timeoutMs, certificate, host, status, wanted, user]: readonly (KeyValue | undefined)[],
  { monitorIntervalMs, monitorTimeoutMs }: Pick<Operations, Field>,
): Check | undefined {
  const read = readCheck(String(text))
  if ('bad' in read) return undefined
  const fittingMs = monitorIntervalMs === 'off' ? 5_000 : Math.min(5_000, Math.max(1_000, monitorIntervalMs))
  return {
    target: read.value,
    rise: Number(rise),
    fall: Number(fall),
    timeoutMs: Number(timeoutMs ?? monitorTimeoutMs ?? fittingMs),
    certificate: certificate === true,
    ...(read.value.by === 'http' && written({ host, status, text: wanted })),
    ...(read.value.by === 'command' && written({ user })),
  }
}

const written = (values: Readonly<Record<string, KeyValue | undefined>>): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [[key, `${value}`]])))

function defaultOf(key: AgentKey): KeyValue | undefined {
  const read = key.default === undefined ? undefined : readKeyValue(key, key.default)
  return read && 'value' in read ? read.value : undefined
}

/** The time between two questions to the agent. An interval below a second is meant for the check, which may need no program. */
export const agentIntervalMs = ({ monitorIntervalMs, check }: Operations): number | 'off' =>
  check && monitorIntervalMs !== 'off' ? Math.max(monitorIntervalMs, 1_000) : monitorIntervalMs

/** The settings of a resource that agents.ini does not mention, if its agent has no keys of its own. */
export const usualOperations: Operations = operationsWith(new Map(), [])

/**
 * Lists settings as `key value`: the common keys that differ from their defaults, and all keys that only this agent has. A
 * password is not shown, only that it is set.
 *
 * @param declared the keys that only this agent has.
 */
export function sayOperations(operations: Operations, declared: readonly AgentKey[]): string[] {
  const common = operationKeys.flatMap(({ name, kind }) => {
    const value = operations[fields[name]]
    if (value === undefined || value === usualOperations[fields[name]]) return []
    return `${name} ${sayValue(kind, value)}`
  })
  const own = declared.flatMap(key =>
    [...operations.own].flatMap(([name, value]) => (isKey(key, name) ? `${name} ${sayValue(key.kind, value)}` : [])),
  )
  const named = operations.shortName === undefined ? [] : [`name ${operations.shortName}`]
  const secrets = [...operations.secrets.keys()].map(name => `${name} is set`)
  const compared = operations.compare ? [`compare ${operations.compare.join(' ')}`] : []
  return [...named, ...(operations.check ? sayCheck(operations.check) : []), ...compared, ...common, ...own, ...secrets]
}

const sayCheck = ({ target, rise, fall, timeoutMs, certificate, ...more }: Check): readonly string[] => [
  `check ${target.by === 'command' ? 'command ' : ''}${target.shown}`,
  `rise ${rise}`,
  `fall ${fall}`,
  `check_timeout ${exactSpan(timeoutMs)}`,
  ...(certificate ? [] : ['check_certificate off']),
  ...Object.entries(more).map(([key, value]) => `check_${key} ${value}`),
]

function sayValue(kind: KeyKind, value: KeyValue): string {
  if (typeof value === 'boolean') return value ? 'on' : 'off'
  const read = kind === 'command' ? readCheck(`${value}`) : undefined
  if (read && 'value' in read) return `command ${read.value.shown}`
  return typeof value === 'number' && kind !== 'count' ? exactSpan(value) : `${value}`
}

/** Whether retries, failover_limit and forget_after have their defaults. */
export function hasUsualLimits({
  retries,
  failoverLimit,
  forgetAfterMs,
}: Pick<Operations, 'retries' | 'failoverLimit' | 'forgetAfterMs'>): boolean {
  const usual = usualOperations
  return retries === usual.retries && failoverLimit === usual.failoverLimit && forgetAfterMs === usual.forgetAfterMs
}

/**
 * The limits that decide when failures move a group (retries, failover_limit, forget_after), for the hash by which nodes compare
 * their settings. Empty if all limits have their defaults.
 */
export function limitsToCompare(operations: ReadonlyMap<string, Operations>): string[] {
  return [...operations]
    .filter(([, one]) => !hasUsualLimits(one))
    .map(([resource, { retries, failoverLimit, forgetAfterMs }]) =>
      [resource, retries, failoverLimit, forgetAfterMs].join(' '),
    )
    .sort()
}
