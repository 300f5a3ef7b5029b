/**
 * What belongs to a unit, and whether all that works. `systemctl` waits only for the unit that it was given, and that unit may be a
 * mere shell: Debian's postgresql.service runs /bin/true, and the server is its part postgresql@15-main.service.
 */
import type { Host } from '../base/host.ts'
import type { Seen } from '../base/results.ts'
import { isTemplate, namesake, runsSystemd, typeOf } from './lookup.ts'
import {
  type Asker,
  askFor,
  awaitsRestart,
  isDown,
  isUnknown,
  isUp,
  listed,
  readUnit,
  show,
  staysDown,
  type Unit,
  type Unknown,
  unitsIn,
  wasUnmet,
} from './show.ts'

export interface Family {
  readonly main: Unit
  /** The parts that start with the unit, and so must run. */
  readonly needed: readonly Unit[]
  /** The unit, all its parts, and what they trigger. None of them may have a process after a stop. */
  readonly all: readonly Unit[]
}

export const ownUnit = 'tandemd.service'

/** The units that stop with a unit, and those that start with it. */
const stopsWith = ['ConsistsOf', 'BoundBy', 'PropagatesStopTo']
export const startsWith = ['Wants', 'Requires', 'BindsTo', 'Upholds']

const properties = [
  ...stopsWith,
  ...startsWith,
  ...['Triggers', 'TriggeredBy', 'Accept', 'Type', 'RemainAfterExit', 'ExecStart', 'Job', 'InvocationID'],
  ...['ControlGroup', 'TasksCurrent', 'TimeoutStartUSec', 'TimeoutStopUSec', 'TimeoutUSec'],
  ...['ConditionResult', 'ConditionTimestampMonotonic', 'AssertResult', 'AssertTimestampMonotonic'],
  ...['InactiveExitTimestampMonotonic', 'MainPID', 'ExecMainPID'],
]

/**
 * If systemd does not run on this host, the unit counts as stopped: `systemctl` then fails, or is not installed.
 * @param more further properties to ask for
 */
export async function findFamily(asker: Asker, name: string, more: readonly string[] = []): Promise<Family | Unknown> {
  if (isTemplate(name)) return { main: noUnit(name), needed: [], all: [noUnit(name)] }
  const wanted = [...properties, ...more]
  const ran = await askFor(asker, wanted, [name])
  const isAnswer = ran.ok || ran.end.by === 'timeout' || runsSystemd(asker.host)
  const main = isAnswer ? readUnit(ran, name) : noUnit(name)
  if (isUnknown(main)) return main
  const all = new Map([[main.id, main]])
  const asked = new Set([main.id, name, ownUnit])
  for (let level: readonly Unit[] = [main]; level.length > 0;) {
    const served = await connectionsOf(asker, level)
    if (isUnknown(served)) return served
    const names = [...new Set([...level.flatMap(belowOf), ...served])].filter(one => !asked.has(one))
    const found = await show(asker, wanted, names)
    if (isUnknown(found)) return found
    for (const one of names) asked.add(one)
    for (const unit of found) all.set(unit.id, unit)
    level = found
  }
  return { main, needed: neededBy(main, all), all: [...all.values()] }
}

const noUnit = (id: string): Unit => ({
  id,
  load: 'not-found',
  active: 'inactive',
  sub: 'dead',
  result: 'success',
  has: {},
})

const accepts = ({ has }: Unit): boolean => has['Accept'] === 'yes'

/** The many instances of a socket with `Accept=yes` matter only when the socket is down. */
const belowOf = (unit: Unit): readonly string[] =>
  listed(unit, ...stopsWith, ...(accepts(unit) && isUp(unit) ? [] : ['Triggers']))

/** The instances that still serve connections of stopped sockets. After a daemon-reload, `Triggers` no longer lists them. */
async function connectionsOf(asker: Asker, units: readonly Unit[]): Promise<readonly string[] | Unknown> {
  const patterns = units.filter(unit => accepts(unit) && !isUp(unit)).map(({ id }) => namesake(id).replace('@', '@*'))
  if (patterns.length === 0) return []
  const ran = await askFor(asker, ['ControlGroup'], patterns)
  if (!ran.ok) return readUnit(ran) as Unknown
  return unitsIn(ran).flatMap(unit => (unit.id !== '' && (!isDown(unit) || unit.has['ControlGroup']) ? unit.id : []))
}

function neededBy(main: Unit, all: ReadonlyMap<string, Unit>): readonly Unit[] {
  const needed = new Set([main])
  for (const unit of needed) {
    // Without the lists of what it starts, each part counts.
    const isTold = startsWith.some(property => property in unit.has)
    const names = isTold ? listed(unit, ...startsWith) : listed(unit, 'ConsistsOf')
    const isTriggered = (name: string): boolean => listed(unit, 'Triggers').includes(name)
    for (const name of names) if (all.has(name) && !isTriggered(name)) needed.add(all.get(name)!)
  }
  return [...needed].slice(1)
}

/** A unit that does no work itself: a target, or a service whose only command is `true`. */
export function isShell({ id, sub, has }: Unit): boolean {
  if (typeOf(id) === 'target') return true
  const commands = [...(has['ExecStart'] ?? '').matchAll(/\bpath=(\S+)/g)]
  const isOnce = has['Type'] === 'oneshot' || sub === 'exited'
  return isOnce && commands.every(([, path = '']) => /(^|\/)true$/.test(path))
}

/** A command that runs once, after which its unit is inactive again. */
export const endsAtOnce = ({ has }: Unit): boolean => has['Type'] === 'oneshot' && has['RemainAfterExit'] === 'no'

/** Whether a stopped unit has left processes behind, as `KillMode=process` and `KillMode=none` allow. */
export const hasLeftovers = (unit: Unit, host: Host): boolean => isDown(unit) && hasProcesses(unit, host)

export function hasProcesses(unit: Unit, host: Host): boolean {
  const { ControlGroup: group, TasksCurrent: tasks = '' } = unit.has
  if (!group) return false
  if (/^\d{1,9}$/.test(tasks)) return tasks !== '0'
  const events = ['', '/unified'].map(folder => host.read(`/sys/fs/cgroup${folder}${group}/cgroup.events`))
  return events.some(text => text?.includes('populated 1'))
}

/** The members that are not stopped, or still have processes. */
export const notGone = ({ all }: Family, host: Host): readonly Unit[] =>
  all.filter(unit => !isDown(unit) || hasLeftovers(unit, host))

/** Whether a part may be inactive: it is masked or not installed, a condition leaves it out, or it had only one command to run. */
function mayBeInactive(unit: Unit): boolean {
  if (unit.active === 'failed' || awaitsRestart(unit) || wasUnmet(unit, 'Assert')) return false
  const isLeftOut = wasUnmet(unit, 'Condition') || unit.result === 'exec-condition'
  return endsAtOnce(unit) || (unit.active === 'inactive' && (isLeftOut || /^(masked|not-found)$/.test(unit.load)))
}

/** The unit and those of its parts that should run and do not. */
export function lacking({ main, needed }: Family): readonly Unit[] {
  const parts = needed.filter(unit => !isUp(unit) && !mayBeInactive(unit))
  return isUp(main) ? parts : [main, ...parts]
}

const wasNeverStarted = (unit: Unit): boolean =>
  unit.active === 'inactive' && unit.has['InactiveExitTimestampMonotonic'] === '0' && !wasUnmet(unit, 'Assert')

/** Like `lacking`, but without what does not harm a service that runs. */
export function broken(family: Family): readonly Unit[] {
  const { main, needed, all } = family
  // A shell that starts none of its parts has nothing else to be judged by.
  if (needed.length === 0 && isShell(main) && isUp(main))
    return all.filter(({ id, active }) => active === 'failed' && listed(main, 'ConsistsOf').includes(id))
  if (!needed.some(isUp)) return lacking(family)
  // A part that was added after the start, such as a new database cluster, is no reason to restart the others. And the parts may
  // have been started without their shell.
  return lacking(family).filter(unit =>
    unit === main ? !(isShell(main) && main.active === 'inactive') : !(isUp(main) && wasNeverStarted(unit)),
  )
}

export function judgeUnit(unit: string, state: Unit): Seen {
  const { load, active, sub, result } = state
  if (isUp(state)) return { status: 'running' }
  if (active === 'failed') return { status: 'stopped', why: `${unit} failed: ${result}` }
  if (awaitsRestart(state))
    return { status: 'unknown', why: `${unit} has ended (${result}), and systemd starts it again`, isBroken: true }
  if (active !== 'inactive') return { status: 'unknown', why: `${unit} is ${active} (${sub})` }
  if (load !== 'loaded') return { status: 'stopped', why: `${unit} is ${load}` }
  const unmet = (['Condition', 'Assert'] as const).find(kind => wasUnmet(state, kind))
  return { status: 'stopped', ...(unmet && { why: `${unit} was not started: one of its ${unmet} settings is false` }) }
}

export function judgeFamily(family: Family, host: Host): Seen {
  const { main } = family
  const bad = broken(family)
  const culprit = bad.find(isDown) ?? bad[0]
  if (culprit === undefined) return { status: 'running' }
  const seen = judgeUnit(culprit.id, culprit)
  if (seen.status === 'unknown') return seen
  const why = seen.why ?? `${culprit.id} does not run`
  const left = notGone(family, host).filter(unit => !(isShell(unit) && isUp(unit)))
  if (left.length === 0) return culprit === main ? seen : { status: 'stopped', why }
  return { status: 'unknown', why: `${why}, but ${leftText(left)}`, isBroken: true }
}

export function leftText(units: readonly Unit[]): string {
  const texts = units.map(unit => (isDown(unit) ? `processes of ${unit.id} are left` : `${unit.id} is ${unit.active}`))
  return texts.length > 3 ? `${texts.slice(0, 3).join(', ')}, and ${texts.length - 3} more` : texts.join(', ')
}

const isTrigger = (name: string): boolean => /^(socket|timer|path|automount)$/.test(typeOf(name))

/** The sockets, timers and the like outside the family that start one of its members. */
export function outerTriggers({ all }: Family): readonly string[] {
  const names = new Set(all.flatMap(unit => listed(unit, 'TriggeredBy')))
  return [...names].filter(name => !all.some(({ id }) => id === name))
}

/** The parts that would start a member again while it is being stopped. */
export const innerTriggers = ({ main, all }: Family): readonly string[] =>
  all.flatMap(unit => (unit !== main && isTrigger(unit.id) && !staysDown(unit) ? unit.id : []))

/** What must be stopped with the unit, as far as it lasts: the instance for a connection may be gone at any time. */
export function companions(family: Family): readonly string[] {
  const { main, all } = family
  const served = all.filter(accepts).map(({ id }) => namesake(id).replace('.service', ''))
  const lasts = ({ id, load }: Unit): boolean => load === 'loaded' && !served.some(prefix => id.startsWith(prefix))
  return [...outerTriggers(family), ...all.flatMap(unit => (unit !== main && lasts(unit) ? unit.id : []))]
}
