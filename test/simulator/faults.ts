/** The faults and operator commands (orders) that a simulation can perform. Each is a line of text such as `cut alpha beta`. */

import { lifetimeSeconds } from '../../src/common/lease.ts'
import { type GroupName, isHealthCheck, type NodeId } from '../../src/common/types.ts'
import { damages, type Order, type Scope, type SuspensionOrder } from '../../src/core/events.ts'
import { sendToBeat } from '../../src/forecast/hosts/beat.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { kernelDelayMs } from '../../src/forecast/hosts/machine.ts'
import { feed } from '../../src/forecast/hosts/manager.ts'
import { normalConditions } from '../../src/forecast/hosts/network.ts'
import { tellKept } from '../../src/forecast/hosts/renewer.ts'
import { type AgentBehaviour, agentBehaviours } from '../../src/forecast/hosts/types.ts'
import {
  blockIncoming,
  changeDisk,
  failResource,
  heal,
  killBeat,
  losePidFiles,
  reload,
  repairPidFiles,
  setClockBack,
  setTools,
  unplug,
} from './hostFaults.ts'
import type { lies } from './lies.ts'
import { holdToPromises } from './promises.ts'
import { setChecks } from './sickness.ts'
import type { SimulatedWorld } from './world.ts'
import { followAdvice } from './writes/advice.ts'
import { holdToTakeovers, isProtected } from './writes/returns.ts'

/** A fault or an operator command. It happens at a fixed time, or `afterMs` after the nth log event with the code `note`. */
export interface Fault {
  readonly when: { readonly atMs: number } | { readonly note: string; readonly nth: number; readonly afterMs: number }
  readonly words: string
}

export const writeFault = ({ when, words }: Fault): string =>
  'atMs' in when ? `at ${when.atMs / 1000} ${words}` : `on ${when.note} ${when.nth} +${when.afterMs / 1000} ${words}`

export function readFault(line: string): Fault | undefined {
  const at = /^at ([\d.]+) (.*)$/.exec(line)
  if (at !== null) return { when: { atMs: Number(at[1]) * 1000 }, words: at[2]! }
  const on = /^on (\S+) (\d+) \+([\d.]+) (.*)$/.exec(line)
  if (on === null) return undefined
  return { when: { note: on[1]!, nth: Number(on[2]), afterMs: Number(on[3]) * 1000 }, words: on[4]! }
}

/** Schedules the faults. Later, `acted` is called with the text of each fault that had an effect. */
export function plan(world: SimulatedWorld, faults: readonly Fault[], acted: (words: string) => void): void {
  const apply = (fault: Fault): void => {
    if (act(world, fault.words)) acted(fault.words)
  }
  const waiting = new Map<string, Fault[]>()
  for (const fault of faults) {
    const { when } = fault
    if ('atMs' in when) world.at(when.atMs, () => apply(fault))
    else waiting.set(`${when.note} ${when.nth}`, [...(waiting.get(`${when.note} ${when.nth}`) ?? []), fault])
  }
  if (waiting.size === 0) return
  const seen = new Map<string, number>()
  const others = world.onNote
  world.onNote = note => {
    others?.(note)
    const { code } = note
    const nth = (seen.get(code) ?? 0) + 1
    seen.set(code, nth)
    for (const fault of waiting.get(`${code} ${nth}`) ?? []) {
      // `endAllFaults` also ends the faults that are about to begin.
      if (!('atMs' in fault.when)) world.after(fault.when.afterMs, () => world.onNote !== undefined && apply(fault))
    }
  }
}

type Action = (world: SimulatedWorld, words: readonly string[]) => boolean

const hostsOf = (world: SimulatedWorld, name: string | undefined): readonly SimulatedHost[] =>
  name === 'all' ? world.hosts : [world.host(name as NodeId)]

const actions: Readonly<Record<string, Action>> = {
  crash(world, [name]) {
    const affected = hostsOf(world, name).filter(host => host.powered)
    if (affected.length === 1) holdToPromises(world, affected[0]!, world.formerActionMs)
    if (affected.length === 1) holdToTakeovers(world, affected[0]!, world.faultAtMs)
    for (const host of affected) host.powerOff()
    return affected.length > 0
  },
  /** `shutdown NODE`: tandemd ends in order, and then the host switches itself off. */
  shutdown(world, [name]) {
    const host = world.host(name as NodeId)
    const { manager } = host
    const wait = (): void => {
      if (host.manager === manager) world.after(300, wait)
      else if (!host.restarts) host.powerOff()
    }
    host.feed({ type: 'leave' })
    if (manager !== undefined) wait()
    return manager !== undefined
  },
  /** `rebuild NODE`: the host is switched off and installed anew, without its state and its data. */
  rebuild(world, [name]) {
    const host = world.host(name as NodeId)
    if (!world.data.every(data => data.mayRebuild(host))) return false
    host.powerOff()
    for (const data of world.data) data.rebuild(host)
    return changeDisk(host, 'gone', undefined)
  },
  /** `backup NODE`, `backup all`: copies the disks of the host at one instant. */
  backup: (world, [name]) => hostsOf(world, name).filter(host => world.restores.backUp(host)).length > 0,
  /**
   * `restore NODE [no-state] [blackout]`: the host loses its power, or all do, and it gets the disks of its last backup, perhaps
   * without `state.json`. It stays off.
   */
  restore(world, [name, ...how]) {
    const host = world.host(name as NodeId)
    const backup = world.restores.backupOf(host)
    if (backup === undefined) return false
    const hasState = !how.includes('no-state')
    const isCalm = isProtected(world, world.formerActionMs) && (hasState || world.files.witness !== undefined)
    for (const one of how.includes('blackout') ? world.hosts : [host]) one.powerOff()
    world.restores.restore(backup, hasState)
    world.restores.needsNoOrder = isCalm
    return true
  },
  /** `advice`: the administrator reads the status, and will type what it says about the copies. */
  advice: followAdvice,
  /** `erase NODE [GROUP]`: the copies on that node are made anew. */
  erase(world, [name, group]) {
    for (const data of world.data)
      if ((group ?? data.group.name) === data.group.name) data.rebuild(world.host(name as NodeId))
    return true
  },
  /** `reseed NODE`: likewise, but only those whose other copy serves with every write. */
  reseed: (world, [name]) => world.data.filter(data => data.reseed(world.host(name as NodeId))).length > 0,
  /** `refuses NODE yes`: each start of the data fails there before a client can write. `no`: that ends. */
  refuses(world, [name, is]) {
    for (const data of world.data) data.copyOn(world.host(name as NodeId))!.refuses = is === 'yes'
    return is === 'yes'
  },
  /** `found-restored NODE`: its agents report that their data alone have gone back. */
  'found-restored'(world, [name]) {
    for (const { resource } of world.data)
      world.host(name as NodeId).feed({ type: 'copy', resource: resource.name, is: 'restored' })
    return true
  },
  /** `write-off NODE`: the client can do without the writes that the copy of that node lacks. */
  'write-off'(world, [name]) {
    const host = world.host(name as NodeId)
    for (const data of world.data) data.ledger.owes(host, data.copyOn(host)!.history)
    return false
  },
  /** `renamed NODE|all NAME...`: these hosts had other names when that state was saved. The host must be off. */
  renamed(world, [name, ...renamed]) {
    const former = (_: string, value: unknown) => (renamed.includes(value as string) ? `former-${value}` : value)
    for (const { disk } of hostsOf(world, name)) {
      const { counters, records, copies } = disk.saved!
      disk.saved = { ...disk.saved, ...JSON.parse(JSON.stringify({ counters, records, copies }), former) }
    }
    return true
  },
  /** `forget-records NODE`: the host is switched off, loses its records, and then is as after `no-records`. */
  'forget-records'(world, [name]) {
    const host = world.host(name as NodeId)
    host.powerOff()
    host.disk.saved &&= { ...host.disk.saved, records: undefined, counters: undefined, copies: undefined }
    world.withoutRecords.add(host.node)
    return true
  },
  /** `replication cut`, `replication mend`: the links of the data, but not those of the heartbeats. */
  replication(world, [how]) {
    for (const data of world.data) data.isCut = how === 'cut'
    return how === 'cut'
  },
  start(world, [name]) {
    for (const host of hostsOf(world, name)) host.powerOn()
    return true
  },
  kill(world, [what, name, ...how]) {
    const host = world.host(name as NodeId)
    if (how.includes('good')) host.restarts = false
    const affected = (what !== 'beat' && host.manager !== undefined) || (what !== 'manager' && host.beat !== undefined)
    if (what !== 'beat') host.killManager()
    if (what !== 'manager') killBeat(host)
    return affected
  },
  /** `restart beat NODE`: SIGTERM, and a new start. */
  restart(world, [, name]) {
    const host = world.host(name as NodeId)
    host.tellBeat({ type: 'restart' })
    return host.powered
  },
  /** `detach NODE`: the heartbeat process never learns of kept addresses, so only the manager renews the lease. */
  detach(world, [name]) {
    const host = world.host(name as NodeId)
    host.tellBeat = () => sendToBeat(host, { type: 'kept', endsMs: undefined })
    tellKept(host)
    return true
  },
  /** `unguard NODE`: its renewer hangs for good just after a renewal, and its firewall is flushed. The lifetimes are left. */
  unguard(world, [name]) {
    const { machine, files } = world.host(name as NodeId)
    const seconds = lifetimeSeconds(files.timing)
    machine.hasRenewer = false
    for (const instance of machine.instances.values())
      if (instance.kept)
        Object.assign(instance, { kept: false, untilMs: world.nowMs + 1_000 * seconds + kernelDelayMs(seconds) })
    return true
  },
  /** `older NODE`: it tells no release, and one end for all groups in maintenance, as 0.5.0 may. `older NODE no` ends that. */
  older(world, [name, is]) {
    world.older[is === 'no' ? 'delete' : 'add'](name as NodeId)
    return true
  },
  /** `no-records NODE`: it neither sends nor reads records and counters, as if its ha.cf had no witness. `no-records NODE no` ends that. */
  'no-records'(world, [name, is]) {
    world.withoutRecords[is === 'no' ? 'delete' : 'add'](name as NodeId)
    return true
  },
  /** `lie NODE LIE`: from now on its heartbeats say what `lies.ts` has under that name. */
  lie(world, [name, lie]) {
    world.liars.set(name as NodeId, lie as keyof typeof lies)
    return true
  },
  pause(world, [what, name]) {
    const host = world.host(name as NodeId)
    for (const process of what === 'node' ? (['manager', 'beat'] as const) : [what as 'manager' | 'beat'])
      host.pause(process)
    return host.beat !== undefined || host.manager !== undefined
  },
  resume(world, [what, name]) {
    const host = world.host(name as NodeId)
    for (const process of what === 'node' ? (['beat', 'manager'] as const) : [what as 'manager' | 'beat'])
      host.resume(process)
    return true
  },
  cut: (world, words) => setCut(world, words, true),
  mend: (world, words) => setCut(world, words, false),
  unplug(world, [name]) {
    const node = name as NodeId
    unplug(world, node, true)
    world.rules.unplugged(world.host(node))
    return world.host(node).powered
  },
  /** `unreadable alpha beta 20`: for 20 s, alpha gets signed heartbeats of beta that it cannot read. */
  unreadable(world, [name, peer, seconds]) {
    const host = world.host(name as NodeId)
    for (let ms = 0; ms < Number(seconds) * 1000; ms += world.files.timing.keepaliveMs)
      world.after(ms, () => feed(host, { type: 'unreadable', peer: peer as NodeId, atMs: host.localMs }))
    return true
  },
  deaf(world, [name]) {
    blockIncoming(world, name as NodeId, true)
    return true
  },
  hears(world, [name]) {
    blockIncoming(world, name as NodeId, false)
    world.rules.connectionRestored()
    return true
  },
  plug(world, [name]) {
    unplug(world, name as NodeId, false)
    world.rules.connectionRestored()
    return true
  },
  service(world, [how, a, b]) {
    world.serviceNetwork.cut(a!, b!, how === 'cut')
    world.rules.connectionRestored()
    return true
  },
  ping(world, [name, target, how]) {
    world.serviceNetwork.cut(name!, target!, how === 'lost')
    world.rules.connectionRestored()
    return true
  },
  carrier(world, [name, how]) {
    world.serviceNetwork.setCarrier(world.host(name as NodeId), how !== 'out')
    return true
  },
  tools(world, [name, how]) {
    setTools(world, name as NodeId, how)
    return true
  },
  heal(world) {
    heal(world)
    return true
  },
  normal(world) {
    world.network.conditions = normalConditions
    return true
  },
  loss: (world, [share]) => conditions(world, { loss: Number(share) }),
  duplicate: (world, [share]) => conditions(world, { duplicate: Number(share) }),
  replay: (world, [share]) => conditions(world, { replay: Number(share) }),
  delay: (world, [low, high]) => conditions(world, { delayMs: [Number(low), Number(high)] }),
  slow: (world, [share, low, high]) => conditions(world, { slow: Number(share), slowMs: [Number(low), Number(high)] }),
  'old-clock': (world, [name, seconds]) =>
    setClockBack(world.host(name as NodeId), Number(seconds) * 1000, world.older.has(name as NodeId)),
  state: (world, [name, how, from]) => changeDisk(world.host(name as NodeId), how!, world.host(from as NodeId)),
  clone(world, [name]) {
    world.clone(world.host(name as NodeId))
    return true
  },
  /** `foreign GROUP on`: a host outside the cluster answers ARP requests for the addresses of the group. */
  foreign({ serviceNetwork: { foreign } }, [group, how]) {
    foreign[how === 'on' ? 'add' : 'delete'](group as GroupName)
    return how === 'on'
  },
  'lose-pid': (world, [name, group]) => losePidFiles(world.host(name as NodeId), world.groupOf(group as GroupName)),
  agents(world, [name, behaviour, ...only]) {
    if (!agentBehaviours.includes(behaviour as AgentBehaviour))
      throw new Error(`unknown behaviour ${behaviour}; write one of ${agentBehaviours.join(', ')}`)
    for (const host of hostsOf(world, name)) {
      host.agents.behaviour = behaviour as AgentBehaviour
      host.agents.only = only[0]
    }
    return true
  },
  fails(world, [name, group, nth, ...how]) {
    const host = world.host(name as NodeId)
    const at = Number(nth)
    const resource = host.groupOf(group as GroupName).resources[at]
    if (resource !== undefined && isHealthCheck(resource)) return false
    if (resource === undefined || resource.address) return false // not a failure: the manager adds a missing address again
    world.resourcesFailed = true
    return failResource(host, group as GroupName, at, how.includes('good'))
  },
  well(world, [name]) {
    for (const { agents } of hostsOf(world, name)) agents.failing.clear()
    return true
  },
  /** `sick NODE [CHECK]`: that `healthy::` check fails on the node, or all do. `healthy NODE [CHECK]`: it passes again. */
  sick(world, [name, check]) {
    for (const host of hostsOf(world, name)) setChecks(host, true, check)
    return true
  },
  /**
   * `verdict NODE GROUP rising|open|unnamed [CHECK]`: a verdict that the simulated checks never give. The checks have not yet passed
   * `rise` times; CHECK fails and another has no verdict; or the node is sick, and does not say by which checks.
   */
  verdict(world, [name, group, how, check = 'a check']) {
    const failing = { names: [check], everyMs: 0 }
    const told =
      how === 'rising'
        ? { why: undefined, rising: true }
        : { why: `${check} fails`, ...(how === 'open' && { failing, undecided: true }) }
    for (const host of hostsOf(world, name)) host.feed({ type: 'health', group: group as GroupName, ...told })
    return true
  },
  healthy(world, [name, check]) {
    for (const host of hostsOf(world, name)) setChecks(host, false, check)
    return true
  },
  order(world, [name, verb, what, ...more]) {
    const host = world.host(name as NodeId)
    if (host.manager === undefined || host.manager.paused) return false
    const order = suspensionOrderOf(verb!, what, more[0]) ?? orderOf(verb!, what, more)
    if (verb === 'clear') repairPidFiles(host) // an operator repairs the cause of a failed stop before typing `clear`
    const accept = 'accept' in order ? order.accept : undefined
    world.rules.ordered = { host, verb: verb!, group: what, accept }
    const { rejected } = world.rules.tally
    host.feed({ type: 'order', id: 1, order })
    world.rules.ordered = undefined
    if (world.rules.tally.rejected === rejected && (accept === 'stale-disk' || accept === 'lost-nodes'))
      world.restores.ordered(host, verb === 'move' ? what : undefined, accept === 'lost-nodes')
    return true
  },
  /** `unready NODE GROUP yes`: a check reports that the node would be unable to start the group. `no`: it would be able to. */
  unready: (world, words) => setReadiness(world, 'unready', words),
  /** `lacks-parts NODE GROUP yes`: the comparison finds that the node lacks a package or a setting of the group. */
  'lacks-parts': (world, words) => setReadiness(world, 'lacksParts', words),
  /** `first-check NODE 20s`: from now on, a new manager there needs that long for its first readiness check. */
  'first-check'(world, [name, time]) {
    for (const host of hostsOf(world, name)) host.agents.firstCheckMs = 1000 * Number.parseFloat(time!)
    return true
  },
  /** `outdated NODE GROUP yes`: the data of the group on this node are outdated. `no`: they are up to date. */
  outdated: (world, words) => setReadiness(world, 'outdated', words),
  /** `lacks-data NODE GROUP yes`: the service keeps its data on the own disk of another node. A new manager must be told again. */
  'lacks-data': (world, words) => setReadiness(world, 'lacksData', words),
  /** `unanswered NODE GROUP yes`: the node gets no answer from an address of the group. `no`: it does. */
  unanswered(world, [name, group, is]) {
    const host = world.host(name as NodeId)
    const silentIn = is === 'yes' ? host.manager?.cluster.groups.get(group as GroupName)?.assignment.epoch : undefined
    host.feed({ type: 'answers', group: group as GroupName, answered: true, silentIn })
    return host.manager !== undefined
  },
  /** `lapsed NODE GROUP`: the lease was renewed a moment too late, and the address answers again. */
  lapsed(world, [name, group]) {
    const host = world.host(name as NodeId)
    for (const is of [true, false]) host.feed({ type: 'lapsed', group: group as GroupName, is, isExpired: true })
    return host.manager !== undefined
  },
  /** `looked NODE GROUP ignored`: what the node sees on the wire of the requests for the group; or `answered`, `unasked`. */
  looked(world, [name, group, found]) {
    const host = world.host(name as NodeId)
    host.feed({ type: 'looked', group: group as GroupName, found: found as 'ignored' })
    return host.manager !== undefined
  },
  /** `unreplicated NODE yes`: the node has a writable DRBD device that is disconnected from its peer. `no`: it has none. */
  unreplicated(world, [name, is]) {
    const host = world.host(name as NodeId)
    host.feed({ type: 'flags', flags: is === 'yes' ? ['unreplicated'] : [] })
    return host.manager !== undefined
  },
  /** `handler NODE GROUP`: the handler of DRBD asks whether the node may go on alone. */
  handler(world, [name, group]) {
    const host = world.host(name as NodeId)
    host.feed({ type: 'sync-report', group: group as GroupName, is: 'alone', atMs: host.localMs })
    return host.manager !== undefined
  },
  /** `frozen NODE GROUP`: the agent reports that DRBD has frozen the disk. */
  frozen(world, [name, group]) {
    const host = world.host(name as NodeId)
    host.feed({ type: 'frozen', group: group as GroupName, is: true })
    return host.manager !== undefined
  },
  leave(world, [name]) {
    const host = world.host(name as NodeId)
    host.feed({ type: 'leave' })
    return host.manager !== undefined
  },
  /** A jump of the wall clock. It has no effect, because the simulated code uses only the monotonic clock. */
  clock: () => true,
  fence(world, words) {
    world.powerSwitches.set(words)
    return world.setting.fencing
  },
  /** `edit beta deadtime=4 warntime=1`, `edit all nodes=alpha,beta`: edits the configuration files. A reload applies them. */
  edit(world, [name, ...words]) {
    world.edit(hostsOf(world, name), words)
    return true
  },
  reload(world, [name]) {
    const refused = hostsOf(world, name).map(host => [host.node, reload(host)] as const)
    for (const [node, why] of refused) if (why !== undefined) world.log(`${node}: not reloaded: ${why}`)
    return refused.some(([, why]) => why === undefined)
  },
  config(world, [name, how]) {
    world.host(name as NodeId).configDiffers = how === 'differs'
    return true
  },
}

/** Performs one fault or order. Returns false if it had no effect, such as a crash of a node that is off. */
export function act(world: SimulatedWorld, words: string): boolean {
  const [verb = '', ...rest] = words.split(' ')
  const action = actions[verb]
  if (action === undefined)
    throw new Error(`"${words}": unknown action ${verb}; write one of ${Object.keys(actions).join(', ')}`)
  if (verb === 'advice') return action(world, rest)
  world.log(words)
  world.actions++
  world.formerActionMs = world.lastActionMs
  if (verb !== 'clock') world.lastActionMs = world.nowMs
  if (rest[0] !== 'manager' && verb !== 'reload' && verb !== 'order') world.troubledAtMs = world.nowMs
  const hasEffect = action(world, rest)
  const isFault = hasEffect && !['start', 'resume', 'mend', 'plug', 'backup'].includes(verb)
  if (isFault) world.faultAtMs = world.nowMs
  if (isFault && verb !== 'restore') world.restores.needsNoOrder = false
  return hasEffect
}

/** Reads `disarm 60`, `arm`, `maintenance-on web 60`, `maintenance-on * 60` or `maintenance-off web`. */
function suspensionOrderOf(
  verb: string,
  what: string | undefined,
  seconds: string | undefined,
): SuspensionOrder | undefined {
  const group = what === undefined || what === '*' ? {} : { group: what as GroupName }
  switch (verb) {
    case 'disarm':
      return { verb, forMs: Number(what) * 1000 }
    case 'arm':
      return what === 'two-holders' ? { verb, accept: what } : { verb }
    case 'maintenance-on':
      return { verb, ...group, forMs: Number(seconds) * 1000 }
    case 'maintenance-off':
      return { verb, ...group }
    default:
      return undefined
  }
}

/** Reads an order such as `takeover SCOPE [RISK]` or `move GROUP NODE [RISK]`. RISK: an accepted risk, such as `two-holders`. */
function orderOf(verb: string, what: string | undefined, more: readonly string[]): Order {
  const scope = (what ?? 'all') as Scope
  const damage = damages.find(word => more.includes(word))
  const accepting = damage === undefined ? {} : { accept: damage }
  if (verb === 'takeover' && more.includes('lost-nodes')) return { verb, scope, accept: 'lost-nodes', reason: 'burnt' }
  if (verb === 'takeover') return { verb, scope, ...accepting }
  if (verb === 'move') return { verb, group: what as GroupName, to: more[0] as NodeId, ...accepting }
  if (verb === 'stop' || verb === 'start') return { verb, group: what as GroupName }
  if (verb === 'give-away') return { verb, scope }
  if (verb === 'fence-confirm') return { verb, node: what as NodeId, reason: 'pulled both plugs' }
  if (verb === 'clear') return what === undefined ? { verb } : { verb, group: what as GroupName }
  return { verb: verb as 'standby' | 'unstandby' }
}

function setReadiness(
  world: SimulatedWorld,
  type: 'unready' | 'outdated' | 'lacksData' | 'lacksParts',
  [name, group, is]: readonly string[],
): boolean {
  const host = world.host(name as NodeId)
  host.feed({ type, group: group as GroupName, is: is === 'yes' })
  return host.manager !== undefined
}

function setCut(world: SimulatedWorld, words: readonly string[], on: boolean): boolean {
  const oneWay = words.includes('>')
  const [a, b, link] = words.filter(word => word !== '>')
  world.network.cut(a!, b!, link, on)
  if (!oneWay) world.network.cut(b!, a!, link, on)
  if (!on) world.rules.connectionRestored()
  return true
}

function conditions(world: SimulatedWorld, change: Partial<SimulatedWorld['network']['conditions']>): boolean {
  world.network.conditions = { ...world.network.conditions, ...change }
  return true
}
