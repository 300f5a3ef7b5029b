/** The waiting node as a client: it asks the addresses of the groups that other nodes run, and tells the core of a silence. */
import * as v from 'valibot'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { type HostNetwork, interfaceOf, isMine, scoped } from '../../common/hostNetwork.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { holdersChanged } from '../../core/claims.ts'
import type { AddressAnswers, Event } from '../../core/events.ts'
import { neverAnsweredOn } from '../../core/silentAddresses.ts'
import type { Cluster } from '../../core/state.ts'
import { sameEpoch } from '../../resources/epoch.ts'
import { holds } from '../../resources/run.ts'
import type { Clock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { TryConnect } from '../../system/probe.ts'
import { parseJson } from '../../system/storedFile.ts'
import type { AddressState, AskedAddress } from '../../views/addresses.ts'
import {
  type AddressMemory,
  type Case,
  counted,
  hasNeverAnswered,
  isUnclear,
  type Misses,
  mostMisses,
  noMemory,
  noMisses,
  type Returns,
  remembered,
  routerCounts,
  silenceOf,
  slowEveryMs,
  unclearEveryMs,
} from './addressAnswers.ts'
import { isRunning, serviceTest, sourceAddress } from './interfaces.ts'
import type { Prober, Reply } from './prober.ts'
import { wayTo } from './questions.ts'

export interface AskAddressOptions {
  readonly groups: readonly Group[]
  readonly clock: Clock
  readonly prober: Prober
  readonly tryConnect: TryConnect
  readonly state: () => Cluster
  readonly post: (event: Extract<Event, { type: 'answers' | 'found' }>) => void
  readonly say: (text: string) => void
  /** Returns the same object while nothing changes. */
  readonly network: () => HostNetwork
  /** The known addresses of the node itself. */
  readonly addressesOf: (node: NodeId) => readonly string[]
  /** The hardware addresses of that node on that interface; undefined: not known, so every answer but a router's counts. */
  readonly hardwareOf: (node: NodeId, device: string) => readonly string[] | undefined
  readonly routers: () => readonly string[]
  /** Called when a hardware address answers that the owner is not known to have. */
  readonly onNewHardware: (owner: NodeId, device: string, hardware: string) => void
  /** They survive a restart of tandemd, so that a restart hides no silence. */
  readonly notes: Pick<TextFiles, 'read' | 'write'>
  /** These also survive a reboot. */
  readonly lasting: Pick<TextFiles, 'read' | 'write'>
}

export interface AddressClient {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster): void
  /** What this node has found for those addresses of the group that it asks now. */
  asked(group: GroupName): readonly AskedAddress[]
  /** An operator has said that a silence is the work of a filter, or that an address need not answer. */
  excuse(groups: readonly GroupName[]): void
  close(): void
}

/** One address, while one node runs its group without a break. */
interface Target {
  readonly group: GroupName
  readonly key: string
  readonly address: string
  readonly device: string
  readonly from: string | undefined
  /** Its clients are in a subnet in which this host has no address. The router may know nothing of it. */
  readonly isForeign: boolean
  /** A ping has come back the way that a client of another subnet would take. */
  isRouted?: true
  readonly owner: NodeId
  misses: Misses
  /** What has come back since the last question; undefined: no question is open. */
  returns: Came | undefined
  isCounted: boolean
  /** Whether an address of the owner itself was known, when one was last needed. */
  hasHost?: boolean
  /** From the last question: whether a ping could be sent, and the hosts that have answered and may not be the owner. */
  isPinged: boolean
  others: readonly string[]
  /** The hardware address of the last answer that counted. It may turn out to be a router's. */
  answeredBy?: string
  isSilent: boolean
  hangUp(): void
}

interface Came extends Returns {
  readonly isPinged: boolean
  readonly isByRouter: boolean
  readonly others: readonly string[]
}

/** So many addresses get pings, and so many unclear ones are asked at once. */
const mostAtOnce = 64
/** With more addresses than this, each that answers is asked less often. Each question is a broadcast. */
const mostAtSlowPace = 32
/** In a large cluster, only the nodes that are next in line ask. */
const mostAskers = 2
/** Hardly any host serves this port, so a connection is refused without a line in a log. */
const discardPort = 9
const page = 'answers'
/** One address in each line. */
const acknowledgedPage = 'acknowledged-addresses'

export function askAddresses(options: AskAddressOptions): AddressClient {
  const { clock, prober, notes } = options
  const groups = options.groups.filter(group => serviceAddresses(group).length > 0)
  const services = new Map(groups.map(group => [group.name, serviceAddresses(group)]))
  const isService = serviceTest(groups)
  const memories = new Map<string, AddressMemory>(parseJson(savedMemories, notes.read(page)))
  const acknowledged = new Set(options.lasting.read(acknowledgedPage)?.split('\n').filter(Boolean))
  const targets = new Map<GroupName, readonly Target[]>()
  /** All addresses of the group that were last asked, also while it runs here. */
  const keys = new Map<GroupName, readonly string[]>()
  const pinged = new Set<string>()
  let slowAtMs = Number.NEGATIVE_INFINITY
  let roundAtMs = clock.nowMs()
  let batchAt = 0
  let cancel = (): void => {}

  const memoryOf = (key: string): AddressMemory => memories.get(key) ?? noMemory

  function remember(key: string, memory: AddressMemory): void {
    if (memory === memoryOf(key)) return
    memories.set(key, memory)
    isUnsaved = true
  }
  let isUnsaved = false

  function save(): void {
    if (isUnsaved) notes.write(page, `${JSON.stringify([...memories])}\n`).catch(() => undefined) // they are learnt again
    isUnsaved = false
  }

  const owners = new Map<GroupName, NodeId | undefined>()
  let seen: Cluster | undefined
  /** The network for which `targets` were made; undefined: an owner has changed since. */
  let placedIn: HostNetwork | undefined

  /** Returns true if there is a new owner to ask. */
  function learnOwners(c: Cluster): boolean {
    const hasChanged = seen === undefined ? () => true : holdersChanged(seen, c)
    seen = c
    if (hasChanged === undefined) return false
    let hasStarted = false
    for (const group of groups.filter(({ name }) => hasChanged(name))) {
      const owner = ownerToAsk(c, group)
      if (owner === owners.get(group.name)) continue
      owners.set(group.name, owner)
      placedIn = undefined
      hasStarted ||= owner !== undefined
    }
    return hasStarted
  }

  function targetsOf(group: Group, network: () => HostNetwork): readonly Target[] {
    const owner = owners.get(group.name)
    if (owner === undefined) return []
    const before = targets.get(group.name) ?? []
    return services.get(group.name)!.flatMap(wanted => {
      const { address } = wanted
      const { interfaces } = network()
      const at = wanted.device === 'lo' ? undefined : interfaceOf(wanted, network(), isService)
      if (at?.mac === undefined || !isRunning(at) || isMine(address, interfaces, at.device)) return []
      const { device } = at
      const key = `${address} ${device}`
      const from = wanted.family === 4 ? sourceAddress(device, interfaces, isService) : undefined
      const hasSubnet = wanted.family === 4 && (wanted.prefix ?? 32) < 32
      const isForeign = hasSubnet && !wayTo(address, { network: network(), isService }).isDirect
      const known = before.find(
        one => one.key === key && one.owner === owner && one.from === from && one.isForeign === isForeign,
      )
      return (
        known ?? {
          group: group.name,
          key,
          address,
          device,
          from,
          isForeign,
          owner,
          misses: noMisses,
          returns: undefined,
          isCounted: false,
          isPinged: false,
          others: [],
          isSilent: false,
          hangUp() {},
        }
      )
    })
  }

  function caseOf(c: Cluster, { group, key, misses, owner, isPinged, hasHost }: Target): Case {
    const ownerGotAnswers = c.members.peers.get(owner)?.report?.claims.get(group)?.answered === true
    return { memory: memoryOf(key), misses, owner, ownerGotAnswers, lacksHost: isPinged && hasHost === false }
  }

  function ask(target: Target, isUrgent: boolean, network: HostNetwork): void {
    const { key, address, device, from, owner } = target
    const returns = {
      link: false,
      packet: false,
      host: false,
      isPinged: false,
      isByRouter: false,
      others: [] as string[],
    }
    target.returns = returns
    const unsent = (): void => {
      if (target.returns === returns) target.returns = undefined
    }
    const answered = ({ hardware, isByOther }: Reply): void => {
      returns.isByRouter ||= options.routers().includes(hardware)
      if (isByOther || options.routers().includes(hardware)) return
      const known = options.hardwareOf(owner, device)
      if (!returns.others.includes(hardware) && !known?.includes(hardware)) returns.others.push(hardware)
      const isOwner = address.includes(':') || (known?.includes(hardware) ?? true)
      if (!isOwner) return options.onNewHardware(owner, device, hardware)
      returns.link = true
      target.answeredBy = hardware
    }
    prober.once({ how: 'link', address, device, from }, { answered, unsent })
    if (pinged.size < mostAtOnce) pinged.add(key)
    if (!pinged.has(key)) return
    const to = address.includes(':') ? scoped({ address, device }) : address
    const onPacket = (): void => {
      returns.packet = true
    }
    returns.isPinged = true
    const noRoute = (): void => {
      returns.isPinged = false
    }
    const onRouted = (): void => {
      target.isRouted = true
      onPacket()
    }
    prober.once({ how: 'echo', address: to }, { answered: onRouted, unsent: noRoute })
    if (target.isForeign) prober.once({ how: 'echo', address, device, to: 'neighbour' }, { answered: onPacket })
    if (target.misses.packet === 0 || !(isUrgent || hasNeverAnswered(caseOf(options.state(), target)))) return
    target.hangUp = options.tryConnect(to, onPacket, discardPort)
    const host = hostAddress(target, network)
    target.hasHost = host !== undefined
    hosts.push({ address: host, returns })
  }
  let hosts: { readonly address: string | undefined; readonly returns: { host: boolean } }[] = []

  /** The owner's own address on the same network, if possible of the same family. */
  function hostAddress({ address, device, owner }: Target, network: HostNetwork): string | undefined {
    const near = options.addressesOf(owner).filter(one => wayTo(one, { network, isService }).at?.device === device)
    return near.find(one => one.includes(':') === address.includes(':')) ?? near[0]
  }

  function askHosts(): void {
    const asked = hosts
    hosts = []
    for (const host of new Set(asked.flatMap(({ address }) => address ?? []))) {
      const answered = (): void => {
        for (const { address, returns } of asked) if (address === host) returns.host = true
      }
      prober.once({ how: 'echo', address: host }, { answered })
    }
  }

  /** Returns false if the address answers as it did before. */
  function count(target: Target): boolean {
    const { key, owner, returns, misses, answeredBy } = target
    target.hangUp()
    target.returns = undefined
    if (returns === undefined) return misses !== noMisses
    const memory = memoryOf(key)
    remember(key, remembered(memory, owner, returns))
    const isFirst = !target.isCounted
    Object.assign(target, { isCounted: true, isPinged: returns.isPinged, others: returns.others })
    const onlyRouter = returns.isByRouter && (answeredBy === undefined || options.routers().includes(answeredBy))
    const link = returns.link || (onlyRouter && routerCounts(memory, owner, returns))
    target.misses = counted(misses, { link, packet: returns.packet, host: returns.host && returns.isPinged })
    return isFirst || misses !== noMisses || target.misses !== noMisses || memory !== memoryOf(key)
  }

  function tell(c: Cluster, { name }: Group): void {
    const asked = targets.get(name)!
    for (const one of asked) {
      const way = silenceOf(caseOf(c, one))
      if (way !== undefined && !one.isSilent)
        options.say(
          `${one.address} of ${name} does not answer ${wayText(way, one)}, although ${one.owner} runs the group`,
        )
      one.isSilent = way !== undefined
    }
    if (asked.length > 0)
      keys.set(
        name,
        asked.map(({ key }) => key),
      )
    const known = keys.get(name) ?? [...memories.keys()].filter(key => isOf(services.get(name)!, key))
    keys.set(name, known)
    const answered = known.length > 0 && known.every(key => memoryOf(key).link === 'yes')
    const silentIn = asked.some(one => one.isSilent) ? c.groups.get(name)!.assignment.epoch : undefined
    if (!isSame(c.groups.get(name)?.answers, { answered, silentIn }))
      options.post({ type: 'answers', group: name, answered, silentIn })
    const findings = asked.map(one => findingOf(c, one))
    const isComplete = asked.length === services.get(name)!.filter(({ device }) => device !== 'lo').length
    const flags = {
      confirmed: isComplete && asked.length > 0 && findings.every(one => one === 'answers'),
      neverAnswered: findings.includes('never'),
      acknowledged: services.get(name)!.every(one => acknowledged.has(scoped(one))),
    }
    for (const flag of ['confirmed', 'neverAnswered', 'acknowledged'] as const)
      if (flags[flag] !== (c.groups.get(name)?.found[flag] ?? false))
        options.post({ type: 'found', group: name, flag, is: flags[flag] })
  }

  function findingOf(c: Cluster, target: Target): AddressState {
    const known = caseOf(c, target)
    if (target.isSilent) return 'silent'
    if (hasNeverAnswered(known)) return 'never'
    if (!target.isCounted) return 'new'
    const { packet } = target.misses
    if (known.memory.pingsOn.includes(target.owner) && packet < mostMisses)
      return target.isForeign && !target.isRouted ? 'not-routed' : 'answers'
    return packet < mostMisses ? 'new' : target.isPinged ? 'no-pings' : 'not-pinged'
  }

  /** A round counts the answers to the last one, and asks again: all unclear addresses, and at the slow pace the others too. */
  function round(): void {
    const c = options.state()
    let listed: HostNetwork | undefined
    const network = (): HostNetwork => (listed ??= options.network())
    const isPlaced = placedIn !== undefined && placedIn === network()
    const toTell = groups.filter(group => {
      const hasNews = targets.get(group.name)?.map(count).includes(true)
      if (!isPlaced) targets.set(group.name, targetsOf(group, network))
      return hasNews || !isPlaced
    })
    placedIn = listed
    for (const group of toTell) tell(c, group)
    save()
    const all = [...targets.values()]
      .flat()
      .map(one => ({ one, isUrgent: one.misses !== noMisses && isUnclear(caseOf(c, one)) }))
    const urgent = all.filter(({ isUrgent }) => isUrgent).slice(0, mostAtOnce)
    const isDue = clock.nowMs() >= slowAtMs
    const slow = isDue ? nextBatch(all.filter(({ isUrgent }) => !isUrgent)) : []
    if (isDue) slowAtMs = clock.nowMs() + slowEveryMs - unclearEveryMs
    for (const { one, isUrgent } of [...urgent, ...slow]) ask(one, isUrgent, network())
    askHosts()
    // The first answer of an address is counted soon.
    const isNew = slow.some(({ one }) => !one.isCounted && one.returns !== undefined)
    roundAtMs = clock.nowMs()
    cancel = clock.after(urgent.length > 0 || isNew ? unclearEveryMs : slowEveryMs, round)
  }

  function nextBatch<Item>(items: readonly Item[]): readonly Item[] {
    batchAt = batchAt < items.length ? batchAt : 0
    const from = batchAt
    batchAt += mostAtSlowPace
    return items.slice(from, batchAt)
  }

  if (groups.length > 0) cancel = clock.after(unclearEveryMs, round)
  return {
    look(c) {
      if (!learnOwners(c)) return
      // An address that falls silent before its first answer would raise no alarm.
      slowAtMs = Number.NEGATIVE_INFINITY
      cancel()
      cancel = clock.after(Math.max(0, roundAtMs + unclearEveryMs - clock.nowMs()), round)
    },
    asked: group =>
      (targets.get(group) ?? []).map(one => ({
        address: scoped(one),
        finding: findingOf(options.state(), one),
        others: one.others,
      })),
    excuse(names) {
      const c = options.state()
      const isMeant = (group: Group): boolean =>
        neverAnsweredOn(c, group).length > 0 || targets.get(group.name)?.some(({ isSilent }) => isSilent) === true
      const meant = groups.filter(group => names.includes(group.name) && isMeant(group))
      for (const { name } of meant) for (const one of services.get(name)!) acknowledged.add(scoped(one))
      if (meant.length > 0)
        options.lasting
          .write(acknowledgedPage, [...acknowledged].map(one => `${one}\n`).join(''))
          .catch((error: Error) => {
            options.say(`the warning about an address will come again after a restart: ${error.message}`)
          })
      // The core is still busy with the order.
      clock.after(0, () => {
        for (const group of meant.filter(({ name }) => targets.has(name))) tell(options.state(), group)
      })
      for (const one of names.flatMap(name => targets.get(name) ?? [])) {
        if (one.isSilent) remember(one.key, { link: one.misses.link > 0 ? 'filtered' : 'yes', pingsOn: [] })
        one.isSilent = false
      }
      save()
    },
    close() {
      cancel()
      for (const one of [...targets.values()].flat()) one.hangUp()
    },
  }
}

/** The node that runs the group, if this node hears it and is one of those that ask. */
function ownerToAsk({ config, groups, members }: Cluster, group: Group): NodeId | undefined {
  const { assignment, run } = groups.get(group.name)!
  if (holds(run)) return undefined // after a split, the addresses are still here
  const { owner } = assignment
  const peer = members.peers.get(owner)
  if (peer?.health !== 'up' || peer.report?.claims.get(group.name)?.state !== 'running') return undefined
  const waiting = group.homes.filter(node => node !== owner && members.peers.get(node)?.health !== 'dead')
  return waiting.slice(0, mostAskers).includes(config.self) ? owner : undefined
}

const isOf = (addresses: readonly { readonly address: string }[], key: string): boolean =>
  addresses.some(({ address }) => key.startsWith(`${address} `))

const wayText = (way: 'link' | 'packet', { address, device }: Target): string =>
  way === 'packet' ? 'pings or connections' : `${address.includes(':') ? 'neighbour discovery' : 'ARP'} on ${device}`

const isSame = (was: AddressAnswers = { answered: false }, now: AddressAnswers): boolean =>
  was.answered === now.answered &&
  (was.silentIn && now.silentIn ? sameEpoch(was.silentIn, now.silentIn) : was.silentIn === now.silentIn)

const savedMemories = v.array(
  v.tuple([
    v.string(),
    v.object({ link: v.exactOptional(v.picklist(['yes', 'filtered'])), pingsOn: v.array(v.string()) }),
  ]),
)
