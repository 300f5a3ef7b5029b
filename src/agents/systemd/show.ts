/** Asks systemd about units, and reads its answers. */
import { pause } from '../../system/clock.ts'
import { explain, type Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { Host } from '../base/host.ts'

export interface Unit {
  /** The main name, also if the unit was asked for by an alias. */
  readonly id: string
  readonly load: string
  readonly active: string
  readonly sub: string
  readonly result: string
  /** All properties that systemd has shown. Which ones exist depends on the type of the unit and the version of systemd. */
  readonly has: Readonly<Record<string, string | undefined>>
}

export interface Unknown {
  readonly unknown: string
  /** systemd or D-Bus has turned `systemctl` away. The units run on. */
  readonly isRefusal?: true
}

/** With too many connections, systemd closes a new one without a word. A time-out is no refusal: systemd may hang. */
const refusal =
  /^Failed to (connect to .*bus|get properties).*: (Access denied|Permission denied|Operation not permitted|Connection (refused|reset by peer)|Transport endpoint is not connected|Broken pipe|No such file or directory|No buffer space available|Resource temporarily unavailable|The maximum number of)/m

export const isUnknown = (value: object): value is Unknown => 'unknown' in value

/** For which resource `systemctl` is run, and with which time limit. */
export interface Asker extends Pick<RunRequest, 'resource' | 'action' | 'timeoutMs' | 'cancel'> {
  readonly host: Host
  /** It belongs to a start or stop. */
  readonly reconnects?: true
}

/** At `daemon-reexec`, as in each upgrade of systemd or libc, systemd drops its connections. Its jobs go on. */
const lostConnection =
  /^(Failed to .*: (Connection (reset by peer|refused)|Transport endpoint is not connected|Message recipient disconnected)|Warning! D-Bus connection terminated)/m
const reconnecting = { most: 10, pauseMs: 300 }

/** Within a start or stop, a call whose connection was lost is made again. It then waits for the job that is still running. */
export async function systemctl({ host, reconnects, ...request }: Asker, ...args: readonly string[]): Promise<Ran> {
  const most = reconnects ? reconnecting.most : 0
  for (let again = 0; ; again++) {
    const ran = await host.run({ ...request, file: 'systemctl', args: ['--no-ask-password', ...args] })
    if (ran.ok || ran.end.by !== 'exit' || again === most || !lostConnection.test(ran.output)) return ran
    await pause(host.clock, reconnecting.pauseMs)
  }
}

export const stateProperties = ['Id', 'Names', 'LoadState', 'ActiveState', 'SubState', 'Result']

/** Only the last 64 KiB of an output are kept. */
const unitsAtOnce = 16

/** The units in the order of `names`. */
export async function show(
  asker: Asker,
  properties: readonly string[],
  names: readonly string[],
): Promise<readonly Unit[] | Unknown> {
  const units: Unit[] = []
  for (let at = 0; at < names.length; at += unitsAtOnce) {
    const some = names.slice(at, at + unitsAtOnce)
    const found = readUnits(await askFor(asker, properties, some), some)
    if (isUnknown(found)) return found
    units.push(...found)
  }
  return units
}

export const askFor = (asker: Asker, properties: readonly string[], names: readonly string[]): Promise<Ran> =>
  systemctl(asker, 'show', '-p', [...new Set([...stateProperties, ...properties])].join(','), ...names)

function readUnits(ran: Ran, names: readonly string[]): readonly Unit[] | Unknown {
  const all = unitsIn(ran)
  // A check that an earlier manager has left running writes to the same file, so there may be more units than were asked for.
  const units = names.flatMap((name, at) => {
    const byPlace = all.length === names.length || all[at]?.id === '' ? all[at] : undefined
    const unit = all.find(one => one.id === name || listed(one, 'Names').includes(name)) ?? byPlace
    return unit === undefined ? [] : { ...unit, id: unit.id || name }
  })
  return units.length === names.length
    ? units
    : { unknown: explain(ran), ...(refusal.test(ran.output) && { isRefusal: true }) }
}

export function readUnit(ran: Ran, name = ''): Unit | Unknown {
  const units = readUnits(ran, [name])
  return isUnknown(units) ? units : units[0]!
}

/** All units in the output of `systemctl show`. */
export function unitsIn({ ok, output }: Pick<Ran, 'ok' | 'output'>): readonly Unit[] {
  const blocks: Record<string, string>[] = [{}]
  for (const line of ok ? output.split('\n') : []) {
    const [, key, value = ''] = /^(\w+)=(.*)$/.exec(line) ?? []
    // Each command of a service and each date of a timer has a line of its own. Any other key that comes again belongs to the next unit.
    const isList = key !== undefined && /^(ExecStart|ExecStop|TimersCalendar)/.test(key)
    if (line === '' || (key !== undefined && !isList && Object.hasOwn(blocks.at(-1)!, key))) blocks.push({})
    const block = blocks.at(-1)!
    if (key !== undefined) block[key] = Object.hasOwn(block, key) ? `${block[key]}\n${value}` : value
  }
  return blocks
    .filter(has => has['ActiveState'])
    .map(has => ({
      id: has['Id'] ?? '',
      load: has['LoadState'] ?? '',
      active: has['ActiveState'] ?? '',
      sub: has['SubState'] ?? '',
      result: has['Result'] ?? '',
      has,
    }))
}

/** The words of properties that are lists. systemctl quotes a name with a backslash. */
export function listed({ has }: Unit, ...properties: readonly string[]): readonly string[] {
  const words = properties.flatMap(property => has[property]?.split(' ') ?? []).filter(word => word !== '')
  return [...new Set(words.map(word => (word.startsWith('"') ? word.slice(1, -1).replace(/\\(.)/g, '$1') : word)))]
}

export const isUp = ({ active }: Unit): boolean => /^(active|reloading)$/.test(active)
export const isDown = ({ active }: Unit): boolean => /^(inactive|failed)$/.test(active)
/** The unit has ended, and systemd will start it again (`Restart=`). */
export const awaitsRestart = ({ sub }: Unit): boolean => sub.includes('auto-restart')
/** systemd is starting or stopping the unit, under the time limits of that unit. */
export const isChanging = (unit: Unit): boolean => !isUp(unit) && !isDown(unit) && !awaitsRestart(unit)
export const hasJob = ({ has }: Unit): boolean => /^[1-9]/.test(has['Job'] ?? '')
/** A unit whose start waits for another unit is still inactive, but would run later. Needs the property `Job`. */
export const staysDown = (unit: Unit): boolean => isDown(unit) && !hasJob(unit)

/** Whether a `Condition` or `Assert` setting was false at the last start. Before any start, systemd also shows the result `no`. */
export const wasUnmet = ({ has }: Unit, kind: 'Condition' | 'Assert'): boolean =>
  has[`${kind}Result`] === 'no' && has[`${kind}TimestampMonotonic`] !== '0'
