/** An ordinary router as a ping node: it may be slow, limit its echoes, or lose packets. */
import { join } from 'node:path'
import { realtime } from './observer.ts'
import { endInput, inNetwork, newPlace, type Place, startReady } from './place.ts'
import { run } from './shell.ts'

export type Manner = 'good' | 'limited' | 'shared limit' | 'lossy' | 'slow'

const limit = 'limit rate over 1/second burst 1 packets'
const loss = 'numgen random mod 10 0 drop'
const chain = (hook: string, ...rules: string[]): string =>
  `chain ${hook} { type filter hook ${hook} priority 0; ${rules.map(rule => `${rule};`).join(' ')} }`

/** The rules for `nft -f` that give a host this manner. Only `openRouter` can be slow. */
export function mannerRules(manner: Manner): string {
  const echoes = { ip: 'icmp type echo-request', ip6: 'icmpv6 type echo-request' }
  const limits = Object.entries(echoes).flatMap(([family, echo]) => {
    if (manner === 'limited') return `${echo} meter ${family}_askers { ${family} saddr ${limit} } drop`
    return manner === 'shared limit' ? `${echo} ${limit} drop` : []
  })
  const lost = manner === 'lossy' ? [loss] : []
  const table = (family: string, ...inputs: string[]): string =>
    `table ${family} manner\ndelete table ${family} manner\ntable ${family} manner {\n${chain('input', ...inputs)}\n${chain('output', ...lost)}\n}\n`
  return table('inet', ...lost, ...limits) + table('arp', ...lost)
}

export interface Router {
  behave(manner: Manner): Promise<void>
  /** How many echo requests, ARP requests and neighbour solicitations it has got. */
  asked(): Promise<number>
  close(): Promise<void>
}

/** Connects a router to the bridge. Its first address is IPv4. It also answers for `beyond`, an address outside the subnet. */
export async function openRouter(
  lan: Place,
  bridge: string,
  addresses: readonly string[],
  beyond: string,
): Promise<Router> {
  const place = await newPlace()
  const batch = (at: Place, lines: readonly string[]) =>
    run(inNetwork(at, ['ip', '-batch', '-']), `${lines.join('\n')}\n`)
  const own = (device: string): string[] =>
    addresses.map(one => `addr add ${one} dev ${device}${one.includes(':') ? ' nodad' : ''}`)
  await batch(lan, [
    `link add p-router type veth peer name eth0 netns ${place.pid}`,
    `link set p-router master ${bridge} up`,
  ])
  await batch(place, ['link set lo up', `addr add ${beyond}/32 dev lo`, ...own('eth0'), 'link set eth0 up'])
  const count = (family: string, probes: string): string =>
    `table ${family} count { chain input { type filter hook input priority -1; ${probes} counter; }; }\n`
  const counters = [
    count('ip', 'icmp type echo-request'),
    count('ip6', 'icmpv6 type { echo-request, nd-neighbor-solicit }'),
    count('arp', `arp operation request arp daddr ip ${addresses[0]!.split('/')[0]}`),
  ]
  await run(inNetwork(place, ['nft', '-f', '-']), counters.join(''))
  const closers = [place.close]
  return {
    async behave(manner) {
      await run(inNetwork(place, ['nft', '-f', '-']), mannerRules(manner))
      if (manner !== 'slow') return
      await batch(place, [
        'addr flush dev eth0',
        'link set eth0 arp off',
        'link add far type veth peer name inner',
        'link set far arp off up',
        ...own('inner'),
        'link set inner up',
      ])
      await run(
        inNetwork(place, ['sh', '-c', 'for d in eth0 far; do echo 1 >/proc/sys/net/ipv6/conf/$d/disable_ipv6; done']),
      )
      // A router is another machine, so the load of this one must not add to its delay.
      const words = ['perl', join(import.meta.dirname, 'delay.pl'), 'eth0', 'far', '300']
      const relay = await startReady([...(await realtime()), ...inNetwork(place, words)])
      closers.unshift(() => endInput(relay.process))
    },
    async asked() {
      const counters = (await run(inNetwork(place, ['nft', 'list', 'ruleset']))).matchAll(/counter packets (\d+)/g)
      return [...counters].reduce((sum, [, packets]) => sum + Number(packets), 0)
    },
    async close() {
      for (const close of closers) await close()
    },
  }
}
