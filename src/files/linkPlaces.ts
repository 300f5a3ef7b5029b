/**
 * Finds out for the heartbeat process what it cannot see itself: the addresses on interfaces without carrier, and the alternative
 * names of interfaces.
 */
import { existsSync } from 'node:fs'
import type { LinkStats } from '../beat/lines.ts'
import { type Interface, interfaceNamed, isMine, readHostNetwork } from '../common/hostNetwork.ts'
import { type LinkFacts, placed } from '../config/links.ts'
import type { Link } from '../config/settings.ts'
import { activeInterfaces } from '../system/activeInterfaces.ts'
import { nowMs } from '../system/clock.ts'
import { readText } from '../system/optionalFiles.ts'
import { realProbe } from '../system/probe.ts'

/** Calls `list` at most once, and only when a fact is needed. */
export function linkFacts(list: () => readonly Interface[]): LinkFacts {
  let interfaces: readonly Interface[] | undefined
  const all = (): readonly Interface[] => (interfaces ??= list())
  return {
    isMine: (address, device) => isMine(address, all(), device),
    realName: name => interfaceNamed(name, all())?.device,
    vrfOf(device) {
      const isBridged =
        readText('/proc/sys/net/ipv4/udp_l3mdev_accept') === '1\n' || readText('/proc/self/cgroup').includes('/vrf/')
      // Only an interface with a master needs a start of `ip`.
      const mayBeIn = existsSync(`/sys/class/net/${device}/master`) || !existsSync(`/sys/class/net/${device}`)
      return isBridged || !mayBeIn ? undefined : interfaceNamed(device, all())?.vrf
    },
  }
}

export interface LinkWatch {
  /** Takes the links that the heartbeat process has, and what it says about them. */
  see(links: readonly Link[], stats: readonly LinkStats[]): void
  /** Takes those links, and the interfaces after a change. */
  place(links: readonly Link[], interfaces: readonly Interface[]): void
}

/** A little less than the time between two statistics of the heartbeat process. */
const lookEveryMs = 4_000

/** Starts `ip` only while a link is in doubt. Calls back with the links that it was given, and what they should be now. */
export function watchLinks(onChange: (was: readonly Link[], now: readonly Link[]) => void): LinkWatch {
  let nextLookMs = 0
  function place(links: readonly Link[], interfaces: readonly Interface[]): void {
    if (interfaces.length === 0) return
    const facts = linkFacts(() => interfaces)
    const now = links.map(link => placed(link, facts))
    if (JSON.stringify(now) !== JSON.stringify(links)) onChange(links, now)
  }
  return {
    place,
    see(links, stats) {
      if (nowMs() < nextLookMs || !isInDoubt(links, stats)) return
      nextLookMs = Number.POSITIVE_INFINITY
      realProbe('ip', ['-j', 'addr', 'show'], {
        ended(output) {
          nextLookMs = nowMs() + lookEveryMs
          place(links, readHostNetwork(output).interfaces)
        },
      })
    },
  }
}

/** A link is certain if it is open, or if it is marked as own and its address is on an interface that works. */
function isInDoubt(links: readonly Link[], stats: readonly LinkStats[]): boolean {
  const active = linkFacts(activeInterfaces)
  return links.some(link => {
    const told = stats.find(one => one.link === link.name)
    return told !== undefined && !told.open && (!told.own || placed(link, active).own !== link.own)
  })
}
