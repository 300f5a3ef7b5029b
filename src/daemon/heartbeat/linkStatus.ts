/** Pure functions that turn the statistics of the heartbeat process into the status of links and refused datagrams. */

import type { BeatStats, FromBeat } from '../../beat/lines.ts'
import { advise, toType } from '../../common/advice.ts'
import type { LinkName, NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { PeerStats } from '../../membership/beatStats.ts'
import type { Finding, LinkStatus, Status } from '../../protocol/status.ts'

/** The status of the heartbeat process. `stats` is undefined until it has sent its first statistics. */
export const processStatus = (
  settings: Settings,
  ready: boolean,
  hello: Extract<FromBeat, { type: 'hello' }> | undefined,
  stats: BeatStats | undefined,
): Status['beat'] => ({
  ...(hello && { pid: hello.pid }),
  state: ready ? 'up' : 'down',
  realtime: hello?.realtime ?? false,
  lateMaxMs: Math.round(stats?.longestLateMs ?? 0),
  pauses: stats?.pauses ?? 0,
  refused: refusedCounts(stats),
  ...(settings.watchdog !== undefined && stats && { watchdog: stats.watchdog === true }),
})

export const watchdogProblems = (
  { watchdog: device }: Pick<Settings, 'watchdog'>,
  { watchdog: isOpen }: Status['beat'],
): readonly Finding[] => {
  if (isOpen !== false) return []
  const text = `the watchdog ${device} is not open, so nothing resets this node if it hangs`
  const advice = advise(
    { text: 'type', command: 'systemctl status tandem-watchdog' },
    { text: 'correct the cause, then type', command: 'systemctl restart tandem-watchdog' },
  )
  return [{ level: 'warning', code: 'WATCHDOG', text, ...advice }]
}

/** The state of each link towards this peer. */
export function linkStatus(settings: Settings, stats: BeatStats | undefined, peer: NodeId): readonly LinkStatus[] {
  const paths = stats?.peers.find(({ node }) => node === peer)?.paths ?? []
  return settings.links.flatMap(({ name, kind, device }): LinkStatus | [] => {
    const path = paths.find(({ link }) => link === name)
    if (path === undefined || path.silentMs === null) {
      if (kind === 'ucast' && (leadsElsewhere(stats, name, peer) || leadsToUnheard(settings, stats, device, peer)))
        return []
      return { name, state: 'unseen', received: 0, lost: 0, longestGapS: 0 }
    }
    const { up, received, lost, longestGapMs, recentGapMs, silentMs } = path
    const s = (ms: number): number => Math.round(ms / 10) / 100
    const gaps = { longestGapS: s(longestGapMs), ...(recentGapMs !== undefined && { recentGapS: s(recentGapMs) }) }
    return { name, state: up ? 'up' : 'dead', received, lost, lastS: s(silentMs), ...gaps }
  })
}

/** True if a `ucast` link is not meant for this peer: its address belongs to this node or to another peer. */
function leadsElsewhere(stats: BeatStats | undefined, name: LinkName, peer: NodeId): boolean {
  const isOwn = stats?.links.some(({ link, own }) => link === name && own) ?? false
  const others = stats?.peers.filter(({ node }) => node !== peer) ?? []
  return isOwn || others.some(({ paths }) => paths.some(({ link, silentMs }) => link === name && silentMs !== null))
}

/** True if this peer is heard over another `ucast` link of that interface, and the rest may be meant for a host that was never heard. */
function leadsToUnheard({ links }: Settings, stats: BeatStats | undefined, device: string, peer: NodeId): boolean {
  const heardOver = ({ paths }: PeerStats): LinkName[] =>
    paths.flatMap(({ link, silentMs }) => (silentMs === null ? [] : link))
  const peers = stats?.peers ?? []
  const heard = peers.filter(({ node }) => node === peer).flatMap(heardOver)
  const hasOwnLink = links.some(one => one.kind === 'ucast' && one.device === device && heard.includes(one.name))
  return hasOwnLink && peers.some(one => heardOver(one).length === 0)
}

export interface ClosedLink {
  readonly name: LinkName
  readonly why: string
}

/** Links of this node that are closed, and why, in words. */
export const closedLinks = (stats: BeatStats | undefined): readonly ClosedLink[] =>
  (stats?.links ?? [])
    .filter(({ open, own, where }) => !open && !own && where !== '')
    .map(({ link, where }) => ({ name: link, why: where }))

/** The links and the port on which this node listens. `tandem status` shows them if this node hears no other node. */
export const listeningOn = ({ links }: Settings, stats: BeatStats | undefined): Listening => ({
  listening: (stats?.links ?? []).filter(({ open }) => open).map(({ link, where }) => `${link} (${where})`),
  refused: refusedCounts(stats),
  device: links.find(({ own }) => !own)?.device ?? 'any',
  port: links[0]?.port ?? 694,
})

/**
 * Refused datagrams by reason. Omits the normal ones: this node's own broadcasts, and the first heartbeats of a peer after a start.
 * `copies` counts datagrams that arrived twice over one link, because the network repeats them or an attacker replays them.
 */
export function refusedCounts(stats: BeatStats | undefined): Record<string, number> {
  const { own: _, hello: __, ...rest } = stats?.refused ?? {}
  const copies = (stats?.peers ?? []).flatMap(({ paths }) => paths).reduce((sum, path) => sum + path.copies, 0)
  return copies > 0 ? { ...rest, copies } : rest
}

type Trouble = Extract<FromBeat, { type: 'trouble' }>

/** Keeps track of heartbeats that arrive but are refused, because of a mistake in a configuration file. */
export interface HeartbeatTroubles {
  note(trouble: Pick<Trouble, 'code' | 'text'>): void
  /** Takes the numbers of refused datagrams so far, by reason. Called every few seconds, and for each `status`. */
  count(refused: Readonly<Record<string, number>>): void
  problems(): readonly Finding[]
}

/** A problem with heartbeats is over if it is not reported again within this time. A lasting one is reported once a minute. */
const toldLastsMs = 90_000
/** A problem is also over if its count of refused datagrams has not grown for this time. The counts arrive every 5 s. */
const countLastsMs = 12_000

/**
 * Which counters of refused datagrams belong to each configuration problem. A problem without a counter simply expires after
 * `toldLastsMs`.
 */
const countedAs: Readonly<Partial<Record<Trouble['code'], readonly string[]>>> = {
  'wrong-key': ['wrong-key', 'unknown-key'],
  'wrong-cluster': ['wrong-cluster'],
  'unknown-node': ['unknown-node'],
  version: ['version'],
}
const mistakes: ReadonlySet<string> = new Set([...Object.keys(countedAs), 'same-name', 'gen-refused', 'reverted'])

/** Creates the tracker. It calls `onWrongKey` when heartbeats with a wrong signature begin or cease to arrive. */
export function newHeartbeatTroubles(nowMs: () => number, onWrongKey: (is: boolean) => void): HeartbeatTroubles {
  const told = new Map<string, { readonly text: string; readonly atMs: number }>()
  const counts = new Map<string, { readonly sum: number; readonly grewAtMs: number }>()
  let wrongKey = false

  const lasts = (code: string): boolean => {
    const { atMs } = told.get(code) ?? { atMs: Number.NEGATIVE_INFINITY }
    const lastMs = Math.max(atMs, counts.get(code)?.grewAtMs ?? 0)
    return nowMs() - atMs < toldLastsMs && (!(code in countedAs) || nowMs() - lastMs < countLastsMs)
  }
  function tellWrongKey(): void {
    const is = lasts('wrong-key')
    if (is !== wrongKey) onWrongKey(is)
    wrongKey = is
  }

  return {
    note({ code, text }) {
      if (mistakes.has(code)) told.set(code, { text, atMs: nowMs() })
      tellWrongKey()
    },
    count(refused) {
      for (const [code, reasons] of Object.entries(countedAs)) {
        const sum = reasons.reduce((all, reason) => all + (refused[reason] ?? 0), 0)
        if (sum !== counts.get(code)?.sum) counts.set(code, { sum, grewAtMs: nowMs() })
      }
      tellWrongKey()
    },
    problems: () =>
      [...told]
        .filter(([code]) => lasts(code))
        .map(([code, { text }]) => ({ level: code === 'same-name' ? 'error' : 'warning', code: 'HEARTBEAT', text })),
  }
}

/** Where this node listens for heartbeats, and how many datagrams it has refused. */
export interface Listening {
  /** Open links and their addresses, in words. */
  readonly listening: readonly string[]
  /** The number of refused datagrams for each reason. */
  readonly refused: Readonly<Record<string, number>>
  /** Device and port of the first link, for the tcpdump command that a message recommends to the operator. */
  readonly device: string
  readonly port: number
  /** tandemd has not read the recent messages of the heartbeat process. */
  readonly isBehind?: boolean
  /** How long the heartbeat process has had these links. */
  readonly forMs?: number
}

export const sharedKeyProblems = ({ witness }: Settings, stats: BeatStats | undefined): Finding[] =>
  stats?.isKeyShared && witness !== undefined
    ? [
        {
          level: 'error',
          code: 'OPEN',
          about: witness,
          text: `the witness ${witness} has the key of the nodes, so it can give orders, and read what they tell each other`,
          ...advise(toType('to give it a key of its own', 'tandem key rotate')),
        },
      ]
    : []
