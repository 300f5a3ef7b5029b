/** The agent keep: a folder that follows its group to the other nodes. docs/tasks/keep.md says what it guarantees. */
import type { NodeId, Outcome } from '../../common/types.ts'
import { withTimeLimit } from '../../system/clock.ts'
import { type Agent, type Bound, type DataReport, type Timeouts, timeoutsFor } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { done, failed, isProblem } from '../base/results.ts'
import { accepted, changesOf, followChanges } from './changes.ts'
import { newChore } from './chore.ts'
import { type Folder, type Kept, readFolder, usage } from './folder.ts'
import { hearMissed, missedBy } from './missed.ts'
import { newReceiver, type Receiver } from './receiver.ts'
import { findHindrances, lastingFailure, receiverReport, senderReport } from './report.ts'
import type { KeepAnswer } from './requests.ts'
import { copyLimitMs } from './rsync.ts'
import { saveDue } from './savedCopies.ts'
import { type Sender, startSender } from './sender.ts'
import { serveRequests } from './server.ts'
import { deliver } from './ssh.ts'
import { restore, takeFolder } from './start.ts'
import { isRunning, locked, readHolding, recover, runningFile, stampFolder } from './store.ts'

/** A start waits this long for a newer copy, or for the saved copy `original`. A stop waits this long for its last copy, and then succeeds without it. */
const timeouts: Timeouts = { startMs: copyLimitMs, stopMs: 10_000, monitorMs: 20_000 }
const closeLimitMs = 2_000

export const keep: Agent = {
  meta: {
    name: 'keep',
    summary:
      'A folder that is copied to the other nodes whenever it changes. If its node dies, the changes of the last seconds may be lost. Not for databases',
    usage,
    timeouts,
    holdsData: false, // each node writes its own folder, and the copy that loses is saved
    yieldsToScript: true,
  },
  movingFolder: args => args[0],
  inPacemaker: ({ args: [folder] }) => ({
    problem: `Pacemaker copies no folders, so the group would find old data in ${folder} after a move; put the folder on DRBD`,
  }),
  bind(args, context) {
    const folder = readFolder(args, context)
    return isProblem(folder) ? folder : bound(folder, timeoutsFor(timeouts, context))
  },
}

function bound(folder: Folder, limits: Timeouts): Bound {
  const { resource } = folder
  const on = (host: Host): Kept => ({ ...folder, host })
  /** Set while the daemon serves the folder. */
  let receiver: Receiver | undefined
  /** Set while the resource runs under the daemon. */
  let sender: Sender | undefined
  /** What was unclear at the start. `tandem status` shows it until all nodes have a copy from this node. */
  let warnings: readonly string[] = []
  let wasOld = false
  const [saving, preparing] = [newChore(), newChore()]
  /** They check again whether this node could start the group. */
  const followers = new Set<() => void>()

  async function start(kept: Kept): Promise<Outcome> {
    if (!isRunning(kept)) {
      warnings = await takeFolder(kept, limits.startMs)
      for (const warning of warnings) kept.host.note(`${resource}: ${warning}`)
    }
    if (receiver) sender ??= startSender(kept)
    return done
  }

  /** Always succeeds: a folder that stays behind endangers no other node, and the next start asks for it. */
  async function stop(kept: Kept): Promise<Outcome> {
    if (!isRunning(kept)) return done
    const { host } = kept
    const missed = (await sender?.push(limits.stopMs, host.cutOff())) ?? []
    for (const [peer, why] of missed) host.note(`${resource}: ${peer} did not get the last copy: ${why}`)
    const last = sender?.refusal() === undefined ? sender?.stamp() : undefined
    sender?.end()
    ;[sender, warnings] = [undefined, []]
    // Records that the folder has not changed since its last stamp. Without that record, `recover` gives it a newer one.
    const closed = locked(kept, async () => last && stampFolder(kept, last, false))
    await withTimeLimit(closed, closeLimitMs, 'the disk hangs').catch(() => {})
    host.sinceBoot.remove(runningFile(kept))
    return done
  }

  function serve(kept: Kept): () => void {
    const own = newReceiver(kept)
    const unfollow = followChanges(kept)
    receiver = own
    if (isRunning(kept)) sender = startSender(kept)
    const close = serveRequests(kept, async (request, transfer) => {
      switch (request.verb) {
        case 'state': {
          const asker = sender?.peers.find(({ peer }) => peer === request.from)
          const undelivered = sender?.refusal() ?? (asker && lastingFailure(kept, asker))
          const holding = await locked(kept, () => recover(kept))
          return { holding, undelivered, lacksBase: !holding.isRunning && changesOf(kept).shared.size === 0 }
        }
        case 'offer':
        case 'amend':
          return own.offer(request, transfer)
        case 'commit':
          return own.commit(request)
        case 'send':
          return sendTo(kept, request.to)
        case 'push':
          return push(kept, sender)
        case 'restore':
          return restore(kept, request.copy, own)
      }
    })
    return () => {
      close()
      sender?.end()
      unfollow()
      ;[sender, receiver] = [undefined, undefined]
    }
  }

  const tendCopies = (kept: Kept): readonly string[] => [
    ...(receiver && kept.peers.length > 0 ? preparing.tend(receiver.prepare) : []),
    ...saving.tend(() => saveDue(kept)),
  ]

  async function tend(kept: Kept): Promise<DataReport> {
    const unsaved = await locked(kept, () => recover(kept).finally(() => hearMissed(kept))).then(
      ({ stamp }) => (stamp !== undefined && sender?.refusal() === undefined ? tendCopies(kept) : []),
      (error: Error) => [error.message],
    )
    if (sender?.peers.every(({ holding }) => holding?.stamp?.writer === kept.self)) warnings = []
    const own = await readHolding(kept)
    const missed = await missedBy(kept, own.stamp)
    if (missed && !wasOld) for (const follower of followers) follower()
    wasOld = missed !== undefined
    const report = sender ? senderReport(kept, sender) : receiverReport(kept, own, missed)
    return { ...report, problems: [...report.problems, ...unsaved] }
  }

  return {
    resource,
    kind: 'filesystem',
    timeouts: limits,
    start: host => start(on(host)).catch((error: Error) => failed(error.message)),
    stop: host => stop(on(host)),
    monitor: async host => ({ status: isRunning(on(host)) ? 'running' : 'stopped' }),
    serve: host => serve(on(host)),
    follow(_, follower) {
      followers.add(follower)
      return () => void followers.delete(follower)
    },
    ready: async host => (isRunning(on(host)) ? [] : findHindrances(on(host))),
    advice: async host => (isRunning(on(host)) ? findHindrances(on(host)) : []),
    troubles: () => warnings.map(text => ({ level: 'warning', code: 'KEEP', text: `${resource}: ${text}` })),
    tending: { everyMs: 1_000, tend: host => tend(on(host)) },
    lastStop: host => ({
      by: 'program',
      file: 'rm',
      args: ['-f', host.sinceBoot.path(runningFile(folder))],
      env: {},
      limitMs: limits.stopMs,
    }),
  }
}

/** Delivers the copy of this node to a node that is about to start the group. The lock keeps the copy unchanged meanwhile. */
async function sendTo(kept: Kept, peer: NodeId): Promise<KeepAnswer> {
  if (!kept.peers.includes(peer)) return { why: `${peer} is not a node of ${kept.group} on ${kept.self}` }
  return locked(kept, async () => {
    const { stamp } = await recover(kept)
    if (stamp === undefined) return { why: `${kept.self} has no copy` }
    await accepted(kept, 'folder', 'all')
    return deliver(kept, peer, stamp, 'unsure', { purpose: 'send', timeoutMs: copyLimitMs })
  })
}

async function push({ path, self, peers }: Kept, sender: Sender | undefined): Promise<KeepAnswer> {
  if (sender === undefined)
    return { why: `the group of ${path} does not run on ${self}; type the command on the node that runs it` }
  const missed = await sender.push(copyLimitMs, undefined, 'all')
  return {
    lines: peers.filter(peer => !missed.has(peer)).map(peer => `${path}: copied to ${peer}`),
    why: [...missed].map(([peer, why]) => `${path}: not copied to ${peer}: ${why}`).join('\n') || undefined,
  }
}
