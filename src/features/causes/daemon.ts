/** Tells the other nodes what is wrong here, and gives the status the verdict that follows from their causes and the own ones. */
import * as v from 'valibot'
import type { NodeId } from '../../common/types.ts'
import { hiddenIn } from '../../config/hider.ts'
import type { Cluster } from '../../core/state.ts'
import type { FactValues } from '../../daemon/control/sharedFacts.ts'
import type { Daemon, Feature, NodeTools } from '../../daemon/feature.ts'
import { rowOf } from '../../protocol/findings.ts'
import { type Cause, CauseSchema, type Status } from '../../protocol/status.ts'
import { monotonicClock as clock } from '../../system/clock.ts'
import { parseJson } from '../../system/storedFile.ts'
import { commonCauses, duringPatch, isExplained, isPatching, keyOf, verdictOf } from '../../views/verdict.ts'

/** `soon` follows an event of the core; it lets a fail-over end first. */
const lookAfterMs = { soon: 500, troubled: 2_000, calm: 10_000 }
/** A time in a text changes at each look, which is no reason to send it. */
const renewMs = 10_000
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

export function causesFeature({ node, status, hide, say }: Daemon): Feature {
  let shared: NodeTools['causes']
  let told = { what: '', atMs: 0 }
  let next = { atMs: Number.POSITIVE_INFINITY, cancel: (): void => {} }

  let since = new Map<string, string>()
  let needsTest = false

  /** Each status that is made tells the other nodes what it has found, so that their next one agrees with it. */
  function tell({ causes = [], node: self, time }: Status): readonly Cause[] {
    since = new Map(causes.map(keyOf).map(key => [key, since.get(key) ?? time]))
    const own =
      causes.length === 0
        ? causes
        : hiddenIn(
            causes.map(one => ({ ...one, since: since.get(keyOf(one))! })),
            hide(),
          )
    // The news of a silent heartbeat process would travel only when it is no longer true.
    const news = own
      .filter(({ code, about }) => code !== 'BEAT' && (!rowOf(code).isCommon || about === self))
      .slice(0, mostTold)
    const what = JSON.stringify(news.map(one => [keyOf(one), isExplained(one)]))
    if (what !== told.what || clock.nowMs() - told.atMs > renewMs) {
      shared.share(asFacts(news))
      told = { what, atMs: clock.nowMs() }
    }
    needsTest = own.some(({ code }) => rowOf(code).needsTest)
    lookIn(own.some(({ code }) => !rowOf(code).isLasting) ? lookAfterMs.troubled : lookAfterMs.calm)
    return own
  }

  function lookIn(ms: number): void {
    const atMs = clock.nowMs() + ms
    if (atMs >= next.atMs) return
    next.cancel()
    next = { atMs, cancel: clock.after(ms, look) }
  }

  async function look(): Promise<void> {
    next.atMs = Number.POSITIVE_INFINITY
    if (node().state().leaving !== undefined) return
    try {
      await (needsTest ? status() : node().quickStatus())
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
    if (c.config.self === c.config.witness) return status
    const heard = [...c.members.peers.values()].filter(
      ({ node, health, unresponsive }) => ['up', 'late'].includes(health) && !unresponsive && node !== c.config.witness,
    )
    const lists = new Map([[status.node, tell(status)], ...heard.map(peer => [peer.node, toldBy(peer.node)] as const)])
    const causes = commonCauses(status.node, lists)
    if (!isPatching(causes)) return { ...status, ...verdictOf(causes) }
    const isUnplanned = ({ code }: { readonly code: string }): boolean => code !== 'UNEQUAL'
    return {
      ...status,
      problems: status.problems.filter(isUnplanned),
      ...verdictOf(duringPatch(causes.filter(isUnplanned), status)),
    }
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
