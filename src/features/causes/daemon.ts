/** Tells the other nodes what is wrong here, and adds their causes and the own ones to the status. */
import * as v from 'valibot'
import type { NodeId } from '../../common/types.ts'
import { hiddenIn } from '../../config/hider.ts'
import { withShortNames } from '../../config/shortNames.ts'
import type { Cluster } from '../../core/state.ts'
import type { FactValues } from '../../daemon/control/sharedFacts.ts'
import type { Daemon, Feature, NodeTools } from '../../daemon/feature.ts'
import { type Cause, CauseSchema, type Status } from '../../protocol/status.ts'
import { monotonicClock as clock } from '../../system/clock.ts'
import { parseJson } from '../../system/storedFile.ts'
import { causesHere } from '../../views/causes.ts'
import { commonCauses, pointsTo, withoutNumbers, worstFirst } from '../../views/commonCauses.ts'

/** `soon` follows an event of the core; it lets a fail-over end first. */
const lookAfterMs = { soon: 500, troubled: 2_000, calm: 10_000 }
/** A time in a text changes at each look, which is no reason to send it. */
const renewMs = 30_000
const mostTold = 5
/** Short enough for one heartbeat, also if each character must be escaped. */
const piece = /.{1,80}/gsu
const longestList = 4_000

function asFacts(causes: readonly Cause[]): FactValues {
  const text = JSON.stringify(causes)
  if (causes.length === 0) return new Map()
  if (text.length > longestList) return asFacts(causes.slice(0, -1))
  return new Map(text.match(piece)!.map((part, at) => [`${at}`.padStart(2, '0'), part]))
}

export function causesFeature({ node, settings, hide, say }: Daemon): Feature {
  let shared: NodeTools['causes']
  let told = { what: '', atMs: 0 }
  let next = { atMs: Number.POSITIVE_INFINITY, cancel: (): void => {} }

  function own(c: Cluster, status: Status): readonly Cause[] {
    const causes = causesHere(c, status)
    if (causes.length === 0) return causes
    const { shortNames } = settings().logging
    const named = causes.map(one => (shortNames ? { ...one, text: withShortNames(one.text, shortNames) } : one))
    return hiddenIn(named, hide())
  }

  function lookIn(ms: number): void {
    const atMs = clock.nowMs() + ms
    if (atMs >= next.atMs) return
    next.cancel()
    next = { atMs, cancel: clock.after(ms, look) }
  }

  function look(): void {
    next.atMs = Number.POSITIVE_INFINITY
    const c = node().state()
    if (c.leaving !== undefined || c.config.self === c.config.witness) return
    try {
      const causes = worstFirst(own(c, node().quickStatus()).filter(one => pointsTo(one) === undefined))
      const what = withoutNumbers(JSON.stringify(causes))
      if (what !== told.what || clock.nowMs() - told.atMs > renewMs) {
        shared.share(asFacts(causes.slice(0, mostTold)))
        told = { what, atMs: clock.nowMs() }
      }
      lookIn(causes.length > 0 ? lookAfterMs.troubled : lookAfterMs.calm)
    } catch (error) {
      // A fault in a text must not end tandemd.
      say('WARN', `the other nodes do not learn what is wrong here: ${(error as Error).stack}`)
    }
  }

  const toldBy = (peer: NodeId): readonly Cause[] =>
    (parseJson(v.array(CauseSchema), [...(shared.of(peer)?.values() ?? [])].join('')) ?? []).map(one => ({
      ...one,
      node: peer,
    }))

  function withCauses(status: Status): Status {
    const c = node().state()
    const heard = [...c.members.peers.values()].filter(
      peer => peer.health === 'up' && !peer.unresponsive && ![peer.node, c.config.self].includes(c.config.witness!),
    )
    const lists = new Map([
      [status.node, own(c, status)],
      ...heard.map(peer => [peer.node, toldBy(peer.node)] as const),
    ])
    return { ...status, causes: commonCauses(lists, status.state === 'ok') }
  }

  return {
    join(tools) {
      shared = tools.causes
      told = { what: '', atMs: 0 }
      let groups: Cluster['groups'] | undefined
      return {
        status: withCauses,
        noted: () => lookIn(lookAfterMs.soon),
        settled(c) {
          if (c.groups !== groups) lookIn(lookAfterMs.soon)
          groups = c.groups
        },
      }
    },
    close: () => next.cancel(),
  }
}
