/**
 * Finds two nodes with one hardware address on the interface of a service address, as clones of a machine have. No probe can show
 * that, because a switch passes no frame between the two. So a node names its hardware addresses in its heartbeats: for a short time
 * after a change, and for as long as another node names one of them too.
 */
import { createHash } from 'node:crypto'
import { advise, toType } from '../../common/advice.ts'
import type { Interface } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { NodeId } from '../../common/types.ts'
import type { Cluster } from '../../core/state.ts'
import type { Feature, NodeHooks, NodeTools } from '../../daemon/feature.ts'
import type { Finding } from '../../protocol/status.ts'

const namingMs = 10_000
const lookEveryMs = 2_000
/** The heartbeats have little room. */
const mostInterfaces = 8

/** The interfaces of ipvlan have the address of their parent by design, and a dummy sends nothing. */
const harmless = /"info_kind": ?"(ipvlan|ipvtap|dummy)"/

interface Card {
  readonly node: NodeId
  readonly device: string
}

interface Clash {
  readonly mac: string
  readonly own: Card
  readonly other: Card
}

type Tools = Pick<NodeTools, 'notices' | 'serviceInterfaces' | 'host' | 'clock'>

export function clonesFeature(): Feature {
  let problems = (): readonly Finding[] => []
  return {
    problems: () => problems(),
    join(tools) {
      const watch = watchClones(tools)
      problems = watch.problems
      return watch
    },
  }
}

export function watchClones({ notices, serviceInterfaces, host, clock }: Tools): NodeHooks & {
  problems(): readonly Finding[]
} {
  let named = { what: '', untilMs: 0 }
  let problems: readonly Finding[] = []
  let nextLookMs = 0
  /** By the index of an interface; false also while that is being found out. */
  const harms = new Map<number, boolean>()

  function doesHarm({ index, device }: Interface): boolean {
    if (harms.has(index)) return harms.get(index)!
    harms.set(index, false)
    const args = ['-d', '-j', 'link', 'show', 'dev', device]
    void host
      .run({ resource: 'clones', action: 'ready', file: 'ip', args, timeoutMs: 10_000 })
      .then(({ output }) => harms.set(index, !harmless.test(output)))
    return false
  }

  return {
    problems: () => problems,
    settled(c) {
      if (clock.nowMs() < nextLookMs) return
      nextLookMs = clock.nowMs() + lookEveryMs
      const own = serviceInterfaces()
        .filter(({ mac, up }) => up && mac !== undefined)
        .slice(0, mostInterfaces)
      const words = own.map(({ mac, device }) => `${mac} ${device}`)
      const peers = [...c.members.peers.values()].filter(({ health }) => health === 'up' || health === 'late')
      const what = `${words} ${peers.map(({ node }) => node)}`
      const clashes = peers.flatMap(({ node }) =>
        notices.of(node, 'hardware').flatMap((word): Clash | [] => {
          const [mac = '', device = ''] = word.split(' ')
          const same = own.find(one => one.mac === mac)
          if (same === undefined || !doesHarm(same)) return []
          return { mac, own: { node: c.config.self, device: same.device }, other: { node, device } }
        }),
      )
      // A move interrupts the notices, so they go on for a while after the last clash.
      if (what !== named.what || clashes.length > 0) named = { what, untilMs: clock.nowMs() + namingMs }
      notices.post('hardware', clock.nowMs() < named.untilMs ? words : [])
      problems = clashes.map(clash => problemOf(c, clash))
    },
  }
}

/** Both nodes give the same advice. It spares a node that serves, if it can. */
function problemOf({ groups }: Cluster, { mac, own, other }: Clash): Finding {
  const [first, second] = own.node < other.node ? [own, other] : [other, own]
  const serves = ({ node }: Card): boolean => [...groups.values()].some(({ assignment }) => assignment.owner === node)
  const { node, device } = serves(second) && !serves(first) ? first : second
  const bytes = createHash('sha256').update(`${mac} ${node}`).digest('hex').match(/../g)!.slice(0, 5)
  return {
    level: 'error',
    code: 'SAME-MAC',
    subject: mac,
    text: `${first.device} on ${first.node} and ${second.device} on ${second.node} have the same hardware address ${mac}, so a switch sends some requests of clients to the wrong node`,
    ...advise(
      `give ${node} another hardware address, in the settings of its virtual machine or of its network`,
      toType(
        'if its switch accepts any address, to do that until the next boot',
        `ip link set dev ${shellWord(device)} address 02:${bytes.join(':')}`,
        node,
      ),
    ),
  }
}
