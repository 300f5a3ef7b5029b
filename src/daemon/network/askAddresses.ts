/** The waiting node as a client: it asks the addresses of the groups that other nodes run, and tells the core of a silence. */
import * as v from 'valibot'
import { type HostNetwork, interfaceOf, isMine, scoped } from '../../common/hostNetwork.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { holdersChanged } from '../../core/claims.ts'
import type { Answers, Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { sameEpoch } from '../../resources/epoch.ts'
import { holds } from '../../resources/run.ts'
import type { Clock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { TryConnect } from '../../system/probe.ts'
import {
  type Case,
  calmEveryMs,
  counted,
  isUnclear,
  type Memory,
  type Misses,
  noMemory,
  noMisses,
  remembered,
  silenceOf,
  unclearEveryMs,
} from './addressAnswers.ts'
import { isRunning, serviceAddresses, serviceTest, sourceAddress } from './interfaces.ts'
import type { Prober } from './prober.ts'
import { type OnForeignHost, wayTo } from './questions.ts'

export interface AskOptions {
  readonly groups: readonly Group[]
  readonly clock: Clock
  readonly prober: Pick<Prober, 'link' | 'echo'>
  readonly tryConnect: TryConnect
  readonly state: () => Cluster
  readonly post: (event: Extract<Event, { type: 'answers' }>) => void
  readonly say: (text: string) => void
  /** Returns the same object while nothing changes. */
  readonly network: () => HostNetwork
  /** The known addresses of the node itself. */
  readonly addressesOf: (node: NodeId) => readonly string[]
  /** The hardware addresses of that node on that interface; undefined: not known, so every answer but a router's counts. */
  readonly hardwareOf: (node: NodeId, device: string) => readonly string[] | undefined
  readonly routers: () => readonly string[]
  readonly onForeignHost: OnForeignHost
  /** They survive a restart of tandemd, so that a restart hides no silence. */
  readonly notes: Pick<TextFiles, 'read' | 'write'>
}

export interface AddressClient {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster): void
  /** The addresses of the group that are silent now. */
  silent(group: GroupName): readonly string[]
  /** An operator has said that the silence is the work of a filter. */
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
  readonly owner: NodeId
  misses: Misses
  /** What has come back since the last question; undefined: no question is open. */
  returns: { link: boolean; packet: boolean; host: boolean } | undefined
  isSilent: boolean
  hangUp(): void
}

/** So many addresses get pings, and so many unclear ones are asked at once. */
const mostAtOnce = 64
/** With more addresses than this, each that answers is asked less often. Each question is a broadcast. */
const mostCalm = 32
/** In a large cluster, only the nodes that are next in line ask. */
const mostAskers = 2
/** Hardly any host serves this port, so a connection is refused without a line in a log. */
const discardPort = 9
const page = 'answers'

export function askAddresses(options: AskOptions): AddressClient {
  const { clock, prober, notes } = options
  const groups = options.groups.filter(group => serviceAddresses(group).length > 0)
  const services = new Map(groups.map(group => [group.name, serviceAddresses(group)]))
  const isService = serviceTest(groups)
  const memories = readMemories(notes.read(page))
  const targets = new Map<GroupName, readonly Target[]>()
  /** All addresses of the group that were last asked, also while it runs here. */
  const keys = new Map<GroupName, readonly string[]>()
  const pinged = new Set<string>()
  let calmAtMs = Number.NEGATIVE_INFINITY
  let roundAtMs = clock.nowMs()
  let batchAt = 0
  let cancel = (): void => {}

  const memoryOf = (key: string): Memory => memories.get(key) ?? noMemory

  function remember(key: string, memory: Memory): void {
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
      const known = before.find(one => one.key === key && one.owner === owner && one.from === from)
      return (
        known ?? {
          group: group.name,
          key,
          address,
          device,
          from,
          owner,
          misses: noMisses,
          returns: undefined,
          isSilent: false,
          hangUp() {},
        }
      )
    })
  }

  function caseOf(c: Cluster, { group, key, misses, owner }: Target): Case {
    const ownerGotAnswers = c.members.peers.get(owner)?.report?.claims.get(group)?.answered === true
    return { memory: memoryOf(key), misses, owner, ownerGotAnswers }
  }

  function ask(target: Target, isUrgent: boolean, network: HostNetwork): void {
    const { key, address, device, from, owner } = target
    const returns = { link: false, packet: false, host: false }
    target.returns = returns
    const unsent = (): void => {
      if (target.returns === returns) target.returns = undefined
    }
    prober.link(
      { address, device, from },
      ({ hardware, isByOther }) => {
        if (isByOther || options.routers().includes(hardware)) return
        const isOwner = address.includes(':') || (options.hardwareOf(owner, device)?.includes(hardware) ?? true)
        if (isOwner) returns.link = true
        else options.onForeignHost(address, device, hardware)
      },
      unsent,
    )
    if (pinged.size < mostAtOnce) pinged.add(key)
    if (!pinged.has(key)) return
    const to = address.includes(':') ? scoped({ address, device }) : address
    const onPacket = (): void => {
      returns.packet = true
    }
    prober.echo(to, onPacket)
    if (!isUrgent || target.misses.packet === 0) return
    target.hangUp = options.tryConnect(to, onPacket, discardPort)
    hosts.push({ address: hostAddress(target, network), returns })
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
    for (const host of new Set(asked.flatMap(({ address }) => address ?? [])))
      prober.echo(host, () => {
        for (const { address, returns } of asked) if (address === host) returns.host = true
      })
  }

  /** Returns false if the address answers as it did before. */
  function count(target: Target): boolean {
    const { key, owner, returns, misses } = target
    target.hangUp()
    target.returns = undefined
    if (returns === undefined) return misses !== noMisses
    const memory = memoryOf(key)
    remember(key, remembered(memory, owner, returns))
    target.misses = returns.link && returns.packet ? noMisses : counted(misses, returns)
    return misses !== noMisses || target.misses !== noMisses || memory !== memoryOf(key)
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
    if (!isSame(c.answers.get(name), { answered, silentIn }))
      options.post({ type: 'answers', group: name, answered, silentIn })
  }

  /** A round counts the answers to the last one, and asks again: all unclear addresses, and at the calm pace the others too. */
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
    const isDue = clock.nowMs() >= calmAtMs
    const calm = isDue ? nextBatch(all.filter(({ isUrgent }) => !isUrgent)) : []
    if (isDue) calmAtMs = clock.nowMs() + calmEveryMs - unclearEveryMs
    for (const { one, isUrgent } of [...urgent, ...calm]) ask(one, isUrgent, network())
    askHosts()
    // The first answer of an address is counted soon.
    const isNew = calm.some(({ one }) => memoryOf(one.key).link === undefined && one.misses.link === 0)
    roundAtMs = clock.nowMs()
    cancel = clock.after(urgent.length > 0 || isNew ? unclearEveryMs : calmEveryMs, round)
  }

  function nextBatch<Item>(items: readonly Item[]): readonly Item[] {
    batchAt = batchAt < items.length ? batchAt : 0
    const from = batchAt
    batchAt += mostCalm
    return items.slice(from, batchAt)
  }

  if (groups.length > 0) cancel = clock.after(unclearEveryMs, round)
  return {
    look(c) {
      if (!learnOwners(c)) return
      // An address that falls silent before its first answer would raise no alarm.
      calmAtMs = Number.NEGATIVE_INFINITY
      cancel()
      cancel = clock.after(Math.max(0, roundAtMs + unclearEveryMs - clock.nowMs()), round)
    },
    silent: group => (targets.get(group) ?? []).filter(one => one.isSilent).map(({ address }) => address),
    excuse(names) {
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

const isSame = (was: Answers = { answered: false }, now: Answers): boolean =>
  was.answered === now.answered &&
  (was.silentIn && now.silentIn ? sameEpoch(was.silentIn, now.silentIn) : was.silentIn === now.silentIn)

const savedMemories = v.array(
  v.tuple([
    v.string(),
    v.object({ link: v.exactOptional(v.picklist(['yes', 'filtered'])), pingsOn: v.array(v.string()) }),
  ]),
)

function readMemories(written: string | undefined): Map<string, Memory> {
  try {
    return new Map(v.parse(savedMemories, JSON.parse(written ?? '')))
  } catch {
    return new Map()
  }
}
