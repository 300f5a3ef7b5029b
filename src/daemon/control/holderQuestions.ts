/**
 * Before a planned move, asks the node that runs a group whether its file systems could be unmounted. The order may be typed on any
 * node, and nodes have no connection but their heartbeats. So a question, and then its answer, is part of the report of a node for
 * as long as the other side needs it, usually a fraction of a second. In the same way, the node that gets a group is asked to
 * prepare its start. Meanwhile the shared facts and the notices, which use the same part of the report, have to wait.
 */

import { randomInt } from 'node:crypto'
import { mountOf } from '../../agents/filesystem/line.ts'
import { fnv1a } from '../../common/digest.ts'
import { exactSpan } from '../../common/duration.ts'
import type { Group, GroupName, NodeId, Report } from '../../common/types.ts'
import type { Keys } from '../../config/settings.ts'
import { holders } from '../../core/claims.ts'
import { release06, releaseOf } from '../../core/releases.ts'
import type { Cluster } from '../../core/state.ts'
import { holderSearchMs as limitMs } from '../../protocol/requests.ts'
import type { Clock } from '../../system/clock.ts'
import { type Notices, openNotices } from './notices.ts'
import { type PeerRequest, readRequest, writeRequest } from './peerRequests.ts'
import { sealOf } from './seal.ts'
import { openFactsExchange, type SharedFacts } from './sharedFacts.ts'

export interface HolderQuestionOptions {
  readonly clock: Clock
  readonly keys: Keys
  state(): Cluster
  /** Why these groups, which run here, could not be stopped now; undefined: no reason was found. Never rejects. */
  lookHere(groups: readonly Group[]): Promise<string | undefined>
  /** Prepares the start of these groups, which are about to move here. Never rejects. */
  expectHere(groups: readonly GroupName[]): Promise<unknown>
  /** Gives a report to the heartbeat process. */
  publish(report: Report): void
  /** For the log, as a warning. */
  say(text: string): void
}

export interface Arrival {
  readonly group: Group
  readonly to: NodeId
}

export interface HolderQuestions {
  /** Resolves when the nodes have prepared the start of their groups, or after a short time: the move works without that. */
  prepare(arrivals: readonly Arrival[]): Promise<void>
  /** Why one of the groups could not be stopped where it runs. If that cannot be found out, `tell` gets the reason. */
  whyHeld(groups: readonly Group[], tell?: Tell): Promise<string | undefined>
  readonly facts: SharedFacts
  readonly causes: SharedFacts
  readonly notices: Notices
  /** All reports of this node must go through this function. */
  publish(report: Report): void
  /** Called each time the core has processed all waiting events. */
  look(): void
  close(): void
}

type Tell = (text: string) => void

type HolderAnswer = PeerRequest['answers'][number]

const pollMs = 10
const prepareLimitMs = 150
const longestAnswer = 600

export function openHolderQuestions(options: HolderQuestionOptions): HolderQuestions {
  const { clock, state } = options
  const seal = sealOf(options.keys)
  let report: Report | undefined
  let sent: string | undefined
  let isClosed = false
  let question: PeerRequest['question']
  let onLook: (() => void) | undefined
  /** By the id of the question; undefined while the search runs, and after the answer has expired. */
  const answers = new Map<number, HolderAnswer | undefined>()
  const [oneQuestion, oneSearch] = [newQueue(), newQueue()]
  /** All that the latest `look` has read of the peers. It seldom changes, and `look` follows each heartbeat. */
  let seen: string | undefined
  function onShare(): void {
    seen = undefined
    update()
  }
  const [facts, causes] = [openFactsExchange(onShare), openFactsExchange(onShare, true)]
  const notices = openNotices(state, node => lastRequestOf(node)?.notices, update)

  function peerRequestNow(): string | undefined {
    const ready = [...answers.values()].filter(answer => answer !== undefined)
    const peers = [...state().members.peers.values()]
    const isKnown = peers.every(peer => peer.report !== undefined)
    const isHeard = peers.some(({ health, report }) => health !== 'dead' && report !== undefined)
    const isFree = question === undefined && ready.length === 0
    const ofFacts = isKnown ? facts.note() : undefined
    const ofCauses = isHeard ? causes.note() : undefined
    // Two pages would make the heartbeat too long for one frame.
    const request = isFree
      ? {
          facts: ofFacts,
          causes: ofCauses && ofFacts?.page ? { ...ofCauses, page: undefined } : ofCauses,
          notices: isHeard ? notices.note() : undefined,
        }
      : { question, answers: ready }
    const { nodes, witness } = state().config
    const canAllOpen = nodes.every(node => node === witness || releaseOf(state(), node) >= release06)
    return writeRequest(request, canAllOpen ? seal : undefined)
  }

  /** The last one of each node, because each notice is looked up in it. */
  const lastRead = new Map<NodeId, { readonly text: string; readonly request: PeerRequest | undefined }>()

  function lastRequestOf(node: NodeId): PeerRequest | undefined {
    const text = state().members.peers.get(node)?.report?.peerRequest
    if (text === undefined) return undefined
    if (lastRead.get(node)?.text !== text) lastRead.set(node, { text, request: readRequest(text, seal) })
    return lastRead.get(node)!.request
  }

  const peerRequestOf = (node: NodeId): PeerRequest | undefined =>
    state().members.peers.get(node)?.health === 'dead' ? undefined : lastRequestOf(node)

  function publish(next: Report): void {
    report = next
    sent = peerRequestNow()
    options.publish({ ...next, peerRequest: sent })
  }

  function update(): void {
    if (!isClosed && report !== undefined && peerRequestNow() !== sent) publish(report)
  }

  function lookHere(groups: readonly Group[]): Promise<string | undefined> {
    const here = groups.filter(group => holders(state(), group).includes(state().config.self))
    return here.length === 0 ? Promise.resolve(undefined) : oneSearch(() => options.lookHere(here))
  }

  async function expect(keys: readonly string[] = []): Promise<void> {
    const names = state().config.groups.flatMap(group => (keys.includes(keyOf(group)) ? group.name : []))
    if (names.length > 0) await options.expectHere(names)
  }

  async function answer({ id, groups, coming }: NonNullable<PeerRequest['question']>): Promise<void> {
    answers.set(id, undefined)
    if (coming !== undefined) await expect(coming[state().config.self])
    const why = await lookHere(state().config.groups.filter(group => groups.includes(keyOf(group))))
    const set = (value: HolderAnswer | undefined): void => {
      if (answers.has(id)) answers.set(id, value)
      update()
    }
    set({ id, why: why && why.length > longestAnswer ? `${why.slice(0, longestAnswer)} ...` : why })
    // The heartbeat process of the other node repeats its question for ever if its manager dies.
    const cancel = clock.after(limitMs, () => {
      timers.delete(cancel)
      set(undefined)
    })
    timers.add(cancel)
  }
  const timers = new Set<() => void>()

  function look(): void {
    let now = ''
    for (const { health, report } of state().members.peers.values())
      now += `${health} ${report !== undefined} ${report?.release} ${report?.peerRequest}\n`
    if (now === seen) return
    seen = now
    const living = [...state().members.peers.values()].filter(({ health }) => health !== 'dead')
    const requests = new Map(living.map(({ node }) => [node, peerRequestOf(node)]))
    facts.hear(new Map([...requests].map(([node, request]) => [node, request?.facts])))
    causes.hear(new Map([...requests].flatMap(([node, request]) => (request?.causes ? [[node, request.causes]] : []))))
    const asked = [...requests.values()].flatMap(request => request?.question ?? [])
    for (const id of answers.keys()) if (!asked.some(one => one.id === id)) answers.delete(id)
    for (const one of asked) if (!answers.has(one.id)) void answer(one)
    update()
    onLook?.()
  }

  async function askOthers(groups: readonly Group[], untilMs: number): Promise<string | undefined> {
    const { self } = state().config
    const nodes = [...new Set(groups.flatMap(group => holders(state(), group)))].filter(node => node !== self)
    if (nodes.length === 0) return undefined
    return ask(nodes, { groups: groups.map(keyOf) }, untilMs)
  }

  async function ask(
    nodes: readonly NodeId[],
    what: Omit<NonNullable<PeerRequest['question']>, 'id'>,
    untilMs: number,
  ): Promise<string | undefined> {
    const id = randomInt(2 ** 32)
    const answerOf = (node: NodeId): HolderAnswer | undefined => peerRequestOf(node)?.answers.find(one => one.id === id)
    question = { id, ...what }
    update()
    const isAwaited = (node: NodeId): boolean => !answerOf(node) && state().members.peers.get(node)?.health !== 'dead'
    while (!isClosed && clock.nowMs() < untilMs && nodes.some(isAwaited))
      await new Promise<void>(resolve => {
        onLook = resolve
        clock.after(pollMs, resolve)
      })
    onLook = undefined
    const why = nodes.map(node => answerOf(node)?.why).find(Boolean)
    question = undefined
    update()
    return why
  }

  async function prepare(arrivals: readonly Arrival[]): Promise<void> {
    if (arrivals.length === 0) return
    const { self } = state().config
    const keysFor = (node: NodeId): string[] => arrivals.flatMap(({ group, to }) => (to === node ? keyOf(group) : []))
    const nodes = [...new Set(arrivals.map(({ to }) => to))].filter(node => node !== self)
    const what = { groups: [], coming: Object.fromEntries(nodes.map(node => [node, keysFor(node)])) }
    const untilMs = clock.nowMs() + prepareLimitMs
    const others = nodes.length > 0 && oneQuestion(() => ask(nodes, what, untilMs))
    await new Promise<void>(resolve => {
      const cancel = clock.after(prepareLimitMs, resolve)
      void Promise.all([expect(keysFor(self)), others])
        .then(cancel)
        .then(resolve)
    })
  }

  async function whyHeld(all: readonly Group[], tell?: Tell): Promise<string | undefined> {
    const groups = all.filter(({ resources }) => resources.some(mountOf))
    if (groups.length === 0) return undefined
    const say: Tell = text => {
      options.say(text)
      tell?.(text)
    }
    const untilMs = clock.nowMs() + limitMs
    let cancel = (): void => {}
    const late = new Promise<undefined>(resolve => {
      cancel = clock.after(limitMs, () => {
        say(`the check of the file systems before a move has not ended within ${exactSpan(limitMs)}, and is left out`)
        resolve(undefined)
      })
    })
    const found = await Promise.all(
      [lookHere(groups), oneQuestion(() => askOthers(groups, untilMs + pollMs))].map(work =>
        Promise.race([work, late]),
      ),
    )
    cancel()
    // The text has names of processes, which any user can choose.
    return found.find(Boolean)?.replace(/\p{C}/gu, '?')
  }

  return {
    prepare,
    whyHeld,
    facts,
    causes,
    notices,
    publish,
    look,
    close() {
      isClosed = true
      for (const cancel of timers) cancel()
    },
  }
}

const keyOf = ({ name }: Group): string => fnv1a(name).toString(36)

/** Returns a function that runs the work that it is given, one piece after the other. */
function newQueue(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve()
  return work => {
    const result = last.then(work)
    last = result
    return result
  }
}
