/** Starts, stops and checks the resources of this node, each through its agent (the code that handles that kind of resource). */
import { readEvent } from '../../agents/address/ipOutput.ts'
import type { AddressReport } from '../../agents/address/keeperState.ts'
import type { RenewerOptions } from '../../agents/address/renewer.ts'
import type { AddressKeeper } from '../../agents/base/addresses.ts'
import type { Bound, DataReport, GroupPresence, Guard, LastStop, NoAgent } from '../../agents/base/agent.ts'
import { type Copies, joinCopies } from '../../agents/base/copies.ts'
import type { Host } from '../../agents/base/host.ts'
import { failed, failedWith, type Hindrance, isProblem, might, type Seen } from '../../agents/base/results.ts'
import { builtins } from '../../agents/builtins.ts'
import { createHost, type HostOptions } from '../../agents/host.ts'
import { performJob } from '../../agents/perform.ts'
import { bindContext, isNamedTwice, resolve } from '../../agents/resolve.ts'
import { bindHere } from '../../agents/startedBy.ts'
import { scoped } from '../../common/hostNetwork.ts'
import { lifetimeSeconds } from '../../common/lease.ts'
import type { Group, GroupName, Job, Outcome, Resource } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Effect } from '../../core/events.ts'
import type { Finding } from '../../protocol/status.ts'
import { addressReturns } from './addressReturns.ts'
import { stoppingEarlyServices } from './earlyServices.ts'
import { keepAdvice } from './failureAdvice.ts'
import { whyNoUmount } from './heldMounts.ts'
import type { CopyEvidence } from './monitors.ts'
import { otherData } from './otherData.ts'
import { type Shortage, shortagesHere } from './readiness.ts'
import { countRepairs, type Repairs } from './repairs.ts'

export interface LocalResources {
  /** For the checks of agents.ini. */
  readonly host: Host
  boundAt(group: Group, at: number): Bound
  perform(job: Job): Promise<Outcome>
  /** Checks one resource, even while it is being started or stopped. Never rejects. */
  monitor(group: Group, at: number): Promise<Seen>
  /** What would prevent one stopped resource from starting here. Never rejects. */
  ready(group: Group, at: number): Promise<readonly Hindrance[]>
  /** Why the file systems of these groups could not be unmounted, if the groups were stopped now. Never rejects. */
  whyNoUmount(groups: readonly Group[]): Promise<string | undefined>
  /**
   * Calls back when the resource may have stopped: its agent has noticed that, or an address before it in the group was away.
   * Returns a function that ends this.
   */
  follow(group: Group, at: number, mayHaveFailed: () => void): () => void
  /** The resources that report the state of their data even on nodes where they do not run, such as a replicated database. */
  reporting(): readonly ReportingResource[]
  /** Passes on until when the addresses may answer. Those that have disappeared are added again only for the groups in `restore`. */
  renew(effect: Extract<Effect, { type: 'hold' }>): void
  /** See `AddressKeeper`. */
  readonly leases: Pick<AddressKeeper, 'usePingNodes' | 'refresh' | 'lockedMemory' | 'whyLeaseFails'>
  /** See `AddressKeeper`. */
  expect(groups: readonly GroupName[]): Promise<unknown>
  announce(group: GroupName): void
  readonly repairs: Pick<Repairs, 'count' | 'of'>
  /** Seconds until the lease of this service address ends unless it is renewed; undefined: it is not here, or does not expire. */
  leaseS(resource: string): number | undefined
  lowestLeaseS(): number | undefined
  /** This node's copies of the replicated devices that the resources use. */
  readonly copies: Copies
  /**
   * How to stop the resources of a group without tandemd, the last one first. Resources without an agent are left out.
   * @param mayReuse what was found since the last job of the group will do. To find the agent of a script reads several files.
   */
  lastStops(group: GroupName, mayReuse?: boolean): readonly LastStop[]
  /** Whether this host has too little disk space or memory to take over more groups. */
  shortages(): Promise<readonly Shortage[]>
  /** Problems found by the monitors that are not failures of a resource. */
  troubles(): readonly Finding[]
  /** See `newCopyCommand` of `Bound`. */
  newCopyCommand(resource: string): string | undefined
  /** For `tandem status`: the resources whose agent (such as a script) is missing or unusable at this moment. */
  missingAgents(): readonly Finding[]
  /** One sentence for each resource that might still run here, but cannot be stopped, because its script is missing or unusable. */
  missingScripts(): readonly string[]
  /** The systemd units among the resources, and those that agents need until tandemd has ended. */
  systemdUnits(): readonly string[]
  /** How far the status of the resource shows a copy on a node where its group does not run; see `MonitorOptions`. */
  findsCopy(group: Group, at: number): CopyEvidence | undefined
  /** Asks the agent of a resource of other settings why it could not start here. Never rejects. */
  validate(resource: Resource, group: Group, next: Settings): Promise<string | undefined>
  /** Tells the agents whether this node is cut off. If so, they end all waiting that a stop does not need. */
  setCutOff(is: boolean): void
  close(): void
}

export interface ReportingResource {
  readonly mayRefuse?: true | undefined
  /** The name of a resource that reports the state of its data on every node, such as a replicated database. */
  readonly resource: string
  readonly group: GroupName
  /** Its index in the group. */
  readonly at: number
  readonly everyMs: number
  tend(stand: () => GroupPresence): Promise<DataReport>
  /** See `Tending`. Never rejects. */
  leave?(): Promise<void>
  leaveRunning?(): Promise<void>
  /** See `Tending`. Its steps never reject. */
  guard?(stand: () => GroupPresence): Guard | undefined
}

export function openLocalResources(
  settings: Settings,
  dirs: { readonly configDir: string; readonly runDir: string; readonly stateDir?: string },
  report: (report: AddressReport) => void,
  more: Pick<HostOptions, 'onMonitor' | 'livedUntilMs' | 'cluster'> & {
    /** Missing if haresources has no address. */
    readonly renewer?: Pick<RenewerOptions, 'beatDir' | 'isUnit'> | undefined
    /**
     * Called when an address of a running group has disappeared without a stop (`is` true), and when all are back (`is` false).
     */
    onLapsed?(group: GroupName, is: boolean, isExpired: boolean): void
    /** Called when this node cannot serve the network of an address of the group (`is` true), and when it can again. */
    onHandicapped?(group: GroupName, is: boolean): void
    /** Another program has added an address of this group, which Tandem has not started here. */
    onCopy?(group: GroupName, address: string): void
    /** See `Repairs`. */
    onRepairs?(group: GroupName, is: boolean): void
    /** An address of this group has disappeared without being stopped, or is back. */
    onAddress?(group: GroupName, change: AddressReport): void
  } = {},
): LocalResources {
  let cutOff = new AbortController()
  const returns = addressReturns(() => host.addresses.held())
  const host = createHost({
    ...dirs,
    leaseSeconds: lifetimeSeconds(settings.timing),
    lease: more.renewer && { ...more.renewer, timing: settings.timing, realtime: settings.realtime },
    report: passOn,
    onHandicap,
    cutOff: () => cutOff.signal,
    ...more,
    onMonitor(line) {
      more.onMonitor?.(line)
      if (line === undefined) return
      void lookForCopy(line)
      returns.monitorLine(line)
    },
  })
  const repairs = countRepairs(host.clock, (group, is) => more.onRepairs?.(group, is))
  const isHome = ({ homes }: Group): boolean => homes.includes(settings.self)
  const bind = (group: Group, resource: Resource): Bound =>
    bindHere(resource, bindContext(resource, group, settings, dirs.configDir), host, isHome(group))
  const bounds = new Map<GroupName, readonly Bound[]>(
    settings.groups.map(group => [group.name, group.resources.map(resource => bind(group, resource))]),
  )
  const all = [...bounds.values()].flat()
  void host.addresses.resume(all.flatMap(({ address }) => address ?? []))
  const byName = new Map(all.map(bound => [bound.resource, bound]))
  const boundAt = ({ name }: Group, at: number): Bound => bounds.get(name)![at]!

  function passOn(told: AddressReport): void {
    report(told)
    const repair =
      told.type === 'note' ? told.repair : told.type === 'taken-away' && { ...told, does: `removes ${told.address}` }
    if (repair && groupOf.has(repair.address)) repairs.count(groupOf.get(repair.address)!, repair.does)
    if (told.type === 'note') return
    if (told.type === 'restored') returns.restored(told.address)
    for (const [group, own] of bounds) {
      if (!addressesOf(own).includes(told.address)) continue
      more.onAddress?.(group, told)
      tellLapsed(group, told.type === 'expired')
    }
  }

  const tellLapsed = (group: GroupName, isExpired = false): void =>
    more.onLapsed?.(group, addressesOf(bounds.get(group)).some(host.addresses.isMissing), isExpired)

  const handicapped = new Set<GroupName>()
  const groupOf = new Map([...bounds].flatMap(([group, own]) => addressesOf(own).map(address => [address, group])))

  /** The image of a cloud may add the address on each node. An address of the host itself is no copy. */
  async function lookForCopy(line: string): Promise<void> {
    const event = readEvent(line)
    const group = event?.type === 'added' ? groupOf.get(scoped(event)) : undefined
    if (event?.type !== 'added' || group === undefined) return
    const wanted = bounds
      .get(group)!
      .flatMap(({ address }) => (address && scoped(address) === scoped(event) ? address : []))
    const [seen] = await host.addresses.look(wanted)
    if (seen?.status === 'running') more.onCopy?.(group, event.address)
  }

  function onHandicap(address: string): void {
    const group = groupOf.get(address)
    if (group !== undefined) tellHandicapped(group)
  }

  function tellHandicapped(group: GroupName): void {
    const is = addressesOf(bounds.get(group)).some(address => host.addresses.handicap(address) !== undefined)
    if (is === handicapped.has(group)) return
    if (is) handicapped.add(group)
    else handicapped.delete(group)
    more.onHandicapped?.(group, is)
  }

  async function perform(job: Job): Promise<Outcome> {
    foundStops.delete(job.group)
    const [group, own] = [settings.groups.find(({ name }) => name === job.group), bounds.get(job.group) ?? []]
    const refusal = job.op === 'start' && job.first === 0 ? host.use(otherData).whyNoStart(job.group) : undefined
    const work = async (): Promise<Outcome> =>
      refusal ? failedWith(refusal.text, refusal) : performJob(job, own, host)
    const isIndependent = (at: number): boolean => isOnEachNode(own[at]!) || isShared(own[at]!)
    const outcome = await (group
      ? safely(() => stoppingEarlyServices(job, { group, bounds: own, isIndependent }, host, work), failed)
      : work())
    foundStops.delete(job.group)
    keepAdvice(job, outcome)
    tellLapsed(job.group) // the job might have restored a missing address, and `passOn` is not called for that
    tellHandicapped(job.group)
    return outcome
  }

  const copies = joinCopies([
    ...builtins.flatMap(agent => agent.copies?.(bounds, host, settings.groups) ?? []),
    host.use(otherData).asCopies([...bounds.keys()]),
  ])
  const mayRunHere = settings.groups.filter(isHome).flatMap(({ name }) => bounds.get(name)!)
  const ends = [prepareAll(mayRunHere, host), ...mayRunHere.flatMap(bound => bound.serve?.(host) ?? [])]

  const withoutAgent = (): readonly (NoAgent & { readonly resource: string })[] =>
    all.flatMap(({ resource, noAgent }) => {
      const found = noAgent?.()
      return found === undefined ? [] : { resource, ...found }
    })

  const foundStops = new Map<GroupName, readonly (LastStop | undefined)[]>()

  function lastStops(group: GroupName, mayReuse = false): readonly LastStop[] {
    const known = mayReuse ? foundStops.get(group) : undefined
    // The job of any group can show that an address is the host's own.
    const stops = (bounds.get(group) ?? []).map(
      (bound, at) => (!bound.address && known?.[at]) || bound.lastStop?.(host),
    )
    foundStops.set(group, stops)
    return stops.filter(stop => stop !== undefined).reverse()
  }

  const isShared = ({ resource }: Bound): boolean => isNamedTwice(resource, settings.groups)

  return {
    host,
    boundAt,
    perform,
    monitor: (group, at) =>
      safely<Seen>(
        () => boundAt(group, at).monitor(host),
        why => ({ status: 'unknown', why }),
      ),
    ready: (group, at) =>
      safely<readonly Hindrance[]>(
        () => boundAt(group, at).ready?.(host) ?? [],
        why => [might(`Tandem cannot check whether the resource could start: ${why}`)],
      ),
    whyNoUmount: groups =>
      safely(
        () => whyNoUmount(host, settings.self, groups, boundAt),
        why => void host.note(`Tandem cannot check whether the file systems could be unmounted: ${why}`),
      ),
    follow(group, at, mayHaveFailed) {
      const bound = boundAt(group, at)
      const before = bound.address ? [] : addressesOf(bounds.get(group.name)!.slice(0, at))
      const ends = [bound.follow?.(host, mayHaveFailed), returns.follow(before, mayHaveFailed)]
      return () => {
        for (const end of ends) end?.()
      }
    },
    reporting: () =>
      [...bounds].flatMap(([group, own]) =>
        own.flatMap(({ resource, tending }, at) =>
          tending === undefined
            ? []
            : {
                resource,
                group,
                at,
                everyMs: tending.everyMs,
                mayRefuse: tending.mayRefuse,
                tend: (stand: () => GroupPresence) =>
                  safely<DataReport>(
                    () => tending.tend(host, stand),
                    why => ({ lines: [why], problems: [why] }),
                  ),
                guard(stand: () => GroupPresence) {
                  const guard = tending.guard?.(host, stand)
                  const onError = (why: string): number => {
                    host.note(`${resource}: ${why}`)
                    return tending.everyMs
                  }
                  return guard && { end: guard.end, step: () => safely(guard.step, onError) }
                },
                leaveRunning: () =>
                  safely(
                    () => tending.leaveRunning?.(host),
                    why => host.note(`${resource}: writes may wait without end if the other node fails now: ${why}`),
                  ),
                leave: () =>
                  safely(
                    () => tending.leave?.(host),
                    why => host.note(`${resource}: the other nodes may wait for this one after its shutdown: ${why}`),
                  ),
              },
        ),
      ),
    renew(effect) {
      const { untilMs, longer } = effect
      const addresses = (groups: readonly GroupName[]) =>
        new Set(groups.flatMap(group => addressesOf(bounds.get(group))))
      let back: ReadonlySet<string> | undefined
      const untouched = addresses(effect.untouched)
      const kept = longer && addresses(longer.groups)
      void host.addresses.renew(
        untilMs,
        (address, hasExpired) => {
          back ??= addresses(effect.restore)
          return back.has(address) && (hasExpired === true || !untouched.has(address))
        },
        longer && { untilMs: longer.untilMs, covers: address => kept!.has(address) },
      )
    },
    leases: host.addresses,
    expect: groups =>
      host.addresses.expect(groups.flatMap(name => bounds.get(name) ?? []).flatMap(one => one.address ?? [])),
    announce(group) {
      const own = addressesOf(bounds.get(group))
      if (own.length > 0) host.addresses.announce(own)
    },
    leaseS(resource) {
      const address = byName.get(resource)?.address
      return address === undefined ? undefined : host.addresses.remaining(scoped(address))
    },
    lowestLeaseS() {
      const left = host.addresses.held().flatMap(({ remainingSeconds }) => remainingSeconds ?? [])
      return left.length === 0 ? undefined : Math.min(...left)
    },
    repairs,
    lastStops,
    copies,
    shortages: () => shortagesHere(host.read, dirs.stateDir ?? dirs.runDir, dirs.runDir),
    newCopyCommand: name => all.find(({ resource }) => resource === name)?.newCopyCommand,
    troubles: () => [
      ...host.addresses.troubles().map(text => ({ level: 'error', code: 'ADDRESS', text }) as const),
      ...all.flatMap(({ troubles }) => troubles?.() ?? []),
    ],
    missingAgents: () =>
      withoutAgent().map(({ resource, text, mayRun: _, ...advice }) => ({
        level: 'error',
        code: 'AGENT',
        text: `${resource}: ${text}`,
        ...advice,
      })),
    missingScripts: () =>
      withoutAgent().flatMap(({ resource, text, mayRun }) => (mayRun ? `${resource}: ${text}` : [])),
    findsCopy(group, at) {
      const own = boundAt(group, at)
      if (own.kind === 'systemd') return isShared(own) ? undefined : 'any'
      return !isOnEachNode(own) && own.tellsStopped?.() && !isShared(own) ? 'running' : undefined
    },
    validate: (resource, group, next) =>
      safely(
        () => {
          const found = resolve(resource, bindContext(resource, group, next, dirs.configDir), host)
          return isProblem(found) ? undefined : found.validate?.(host)
        },
        () => undefined,
      ),
    systemdUnits: () => [
      ...[...bounds.keys()].flatMap(group => lastStops(group)).flatMap(stop => (stop.by === 'unit' ? stop.unit : [])),
      ...mayRunHere.flatMap(({ tending }) => tending?.units ?? []),
    ],
    setCutOff(is) {
      if (is) cutOff.abort()
      else if (cutOff.signal.aborted) cutOff = new AbortController()
    },
    close() {
      for (const end of ends) end()
      repairs.close()
      host.close()
    },
  }
}

/** These agents look after their resources on each node themselves. */
const isOnEachNode = ({ tending, prepare, serve }: Bound): boolean => Boolean(tending || prepare || serve)

const addressesOf = (bounds: readonly Bound[] = []): readonly string[] =>
  bounds.flatMap(({ address }) => (address ? scoped(address) : []))

/** Time from a failed preparation to the next attempt: an operator may have repaired the cause. */
const againMs = 30_000

/**
 * Prepares what resources need even on nodes where they do not run. Repeats each preparation until it succeeds, and reports each
 * reason for a failure once. Returns a function that ends the attempts.
 */
export function prepareAll(bounds: readonly Bound[], host: Host): () => void {
  const preparing = bounds.filter(({ prepare }) => prepare !== undefined)
  const cancels = preparing.map(() => () => {})
  let ended = false
  const prepare = async (bound: Bound, at: number, told: string | undefined): Promise<void> => {
    const outcome = await safely(() => host.alone(bound.resource, () => bound.prepare!(host)), failed)
    if (outcome.ok || ended) return
    if (outcome.why !== told) host.note(`${bound.resource}: ${outcome.why}`)
    cancels[at] = host.clock.after(againMs, () => void prepare(bound, at, outcome.why))
  }
  preparing.forEach((bound, at) => void prepare(bound, at, undefined))
  return () => {
    ended = true
    for (const cancel of cancels) cancel()
  }
}

/** Runs code of an agent: an exception there must not end the manager, so it becomes a result. */
export async function safely<T>(work: () => T | Promise<T>, otherwise: (why: string) => T): Promise<T> {
  try {
    return await work()
  } catch (error) {
    return otherwise((error as Error).message)
  }
}
