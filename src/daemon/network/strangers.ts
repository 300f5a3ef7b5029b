/**
 * Finds other hosts that answer for an address of this node. A host does not answer its own request, so each answer is evidence,
 * whatever the policy for take-overs is, and however many nodes there are.
 */
import { find, serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { type HostNetwork, scoped } from '../../common/hostNetwork.ts'
import type { GroupName } from '../../common/types.ts'
import type { Event } from '../../core/events.ts'
import { type Stranger, strangerText } from '../../views/addresses.ts'
import type { AskAddressOptions } from './askAddresses.ts'
import type { Reply } from './prober.ts'

export interface StrangerOptions
  extends Pick<AskAddressOptions, 'groups' | 'clock' | 'prober' | 'state' | 'network' | 'routers' | 'say'> {
  /** The own addresses of the other nodes. A host that answers for one of them is no stranger, and its own status tells of its copy. */
  readonly ofNodes: () => readonly string[]
  readonly post: (event: Extract<Event, { type: 'found' }>) => void
}

export interface StrangerWatch {
  of(group: GroupName): readonly Stranger[]
  close(): void
}

const everyMs = 4_000
/** A moment with two holders, as in a change-over from another program, is no stranger. */
const leastAnswers = 3
const againMs = 400
/** Each request is a broadcast. With more addresses, each is asked less often. */
const mostAtOnce = 32
/** A stranger is gone after so many requests without its answer. */
const mostMissed = 2

interface Sighting extends Stranger {
  readonly group: GroupName
  answers: number
  missed: number
}

export function watchStrangers(options: StrangerOptions): StrangerWatch {
  const { clock, prober, post } = options
  const services = options.groups.flatMap(group =>
    serviceAddresses(group).flatMap(wanted => (wanted.device === 'lo' ? [] : { ...wanted, group })),
  )
  const sightings = new Map<string, Sighting>()
  const cardsOfNodes = new Set<string>()
  let batchAt = 0
  let cancel = (): void => {}

  const of = (group: GroupName): readonly Stranger[] =>
    [...sightings.values()].filter(one => one.group === group && one.answers >= leastAnswers)

  function tell(group: GroupName): void {
    post({ type: 'found', group, flag: 'stranger', is: of(group).length > 0 })
  }

  function askNodes(device: string): void {
    const answered = ({ hardware }: Reply): void => void cardsOfNodes.add(hardware)
    for (const address of options.ofNodes()) prober.once({ how: 'link', address, device }, { answered })
  }

  function ask(wanted: (typeof services)[number], { interfaces }: HostNetwork): void {
    const { address, group } = wanted
    const at = interfaces.find(one => one.carrier && one.mac !== undefined && find(wanted, [one]).length > 0)
    if (at === undefined) return
    const { device } = at
    const key = scoped(wanted)
    let isCounted = false
    function answered({ hardware, isByOther }: Reply): void {
      // Another card of this host answers too if it is on the same switch.
      const isOwn = interfaces.some(one => one !== at && one.mac === hardware)
      if (isCounted || isByOther || isOwn || options.routers().includes(hardware) || cardsOfNodes.has(hardware)) return
      askNodes(device)
      isCounted = true
      const answers = (sightings.get(key)?.answers ?? 0) + 1
      const sighting = { address: key, device, hardware, group: group.name, answers, missed: 0 }
      sightings.set(key, sighting)
      if (answers < leastAnswers) plan(againMs)
      if (answers !== leastAnswers) return
      options.say(`${strangerText(sighting)}: remove the address there`)
      tell(group.name)
    }
    prober.once({ how: 'link', address, device }, { answered })
  }

  function round(): void {
    const { groups } = options.state()
    const here = services.filter(({ group }) => groups.get(group.name)!.run.up > 0)
    for (const [key, one] of sightings) {
      if (++one.missed <= mostMissed && groups.get(one.group)!.run.up > 0) continue
      sightings.delete(key)
      tell(one.group)
    }
    batchAt = batchAt < here.length ? batchAt : 0
    const due = here.filter((one, at) => (at >= batchAt && at < batchAt + mostAtOnce) || sightings.has(scoped(one)))
    batchAt += mostAtOnce
    const network = due.length > 0 ? options.network() : undefined
    for (const one of due) ask(one, network!)
    plan(everyMs)
  }

  function plan(inMs: number): void {
    cancel()
    cancel = clock.after(inMs, round)
  }

  if (services.length > 0) plan(everyMs)
  return { of, close: () => cancel() }
}
