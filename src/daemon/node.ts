/** One node with one set of settings: runs the core, which makes all decisions, and the parts around it. */

import type { LockedMemory } from '../agents/base/addresses.ts'
import type { GroupName } from '../common/types.ts'
import { mayBatch } from '../core/batching.ts'
import { leaseTerms } from '../core/heldAddresses.ts'
import { type Note, silentIn } from '../core/note.ts'
import { textOf } from '../core/noteText.ts'
import { replicatesAs } from '../core/records.ts'
import type { Cluster } from '../core/state.ts'
import { boot } from '../core/step.ts'
import type { Status } from '../protocol/status.ts'
import { monotonicClock, nowMs } from '../system/clock.ts'
import { inDrill } from '../views/drillTexts.ts'
import type { Notices } from './control/notices.ts'
import { performer } from './effects.ts'
import type { RunningNode } from './feature.ts'
import type { OperatorFencing } from './fencing/operatorFencing.ts'
import { pingsWaiting } from './heartbeat/readMarkSkipping.ts'
import { watchHeldGroups } from './host/held.ts'
import { type NodeOrders, nodeOrders } from './nodeOrders.ts'
import { type NodeOptions, type NodeParts, openParts } from './nodeParts.ts'
import { nodeStatus } from './nodeStatus.ts'
import { peersLostBy } from './reload/connectionTrial.ts'
import { type ReloadableNode, stopRemoved } from './reload/reload.ts'
import { recordAccess } from './resources/clusterView.ts'
import type { LocalResources } from './resources/localResources.ts'
import { startPeriodicChecks } from './resources/periodicChecks.ts'
import type { Startup } from './startup.ts'
import { type Loop, loopClock, startLoop } from './state/loop.ts'
import { coreConfig } from './state/settingsFor.ts'

export interface Node extends ReloadableNode, RunningNode, NodeOrders {
  readonly monitor: LocalResources['monitor']
  /** From now on, a failure of the group has its usual effects. `staysHere`: see `Run`. */
  endLineTrial(group: GroupName, staysHere?: boolean): void
  readonly notices: Notices
  readonly validate: LocalResources['validate']
  status(): Promise<Status>
  /** Like `status`, but at once: it does not test the state folder, and does not ask the heartbeat process for new figures. */
  quickStatus(): Status
  /** Carries out `tandem fence test`, `off` and `prove`. */
  readonly fence: OperatorFencing['answer']
  leave(): void
  /** Why the exact lease has been failing for seconds; undefined if it works, or if there is none. */
  whyLeaseFails(): string | undefined
  /** See `AddressKeeper`. */
  lockedMemory(): LockedMemory | undefined
  /** Runs the core once although nothing has happened. This shows the watchdog of systemd that the process still works. */
  poke(): void
  /** Stops this object, for a reload or a restart. The resources and the heartbeat process keep running for the next one. */
  detach(): void
}

export function startNode(startup: Startup, options: NodeOptions): Node {
  const { journal, stateFile } = startup
  const { settings } = options
  const state = (): Cluster => loop.state()
  const post = pingsWaiting(
    event => loop.post(event),
    () => heartbeat.isSkipping(),
  )
  const lacking = (group: GroupName): string | undefined => resources.copies.lacking(group) ?? checks.lacking(group)
  const parts: NodeParts = openParts(startup, options, { state, post, noted, lacking, node: () => node })
  const { resources, heartbeat, network, fencer, flags, questions, orders, hooks } = parts
  const tellHeldGroups = watchHeldGroups(resources.lastStops, options.onHeldGroups)
  let leaving = false
  let exiting = false

  function noted(note: Note): void {
    const silent = silentIn(note)
    const isOfDrill = silent !== undefined && questions.notices.isDrilled(silent)
    journal.write(isOfDrill ? inDrill(textOf(note)) : textOf(note))
    orders.noted(note)
    if (note.code === 'ordered' && note.words.startsWith('clear')) network.client.excuse(note.groups)
    for (const one of hooks) one.noted?.(note, state(), isOfDrill)
  }

  function settled(c: Cluster): void {
    resources.setCutOff(c.standing.isolated !== false)
    options.groupHistory.look(c, nowMs())
    for (const one of hooks) one.settled?.(c)
    orders.look(c)
    questions.look()
    network.look(c)
    fencer.look(c)
    if (c.config.fencing) flags.rehearse(c)
    if (settings.fencesFailedStop) parts.fenceFailedStops(c)
    heartbeat.allowBatching(mayBatch(c))
    heartbeat.allow(leaseTerms(c))
    options.onRound()
    tellHeldGroups(c, heartbeat.pid())
    if (leaving && !exiting) exit() // only now, after the remaining effects, such as the last report to the peers
  }

  function exit(): void {
    exiting = true
    loop.stop()
    checks.end()
    questions.close()
    fencer.close()
    network.close()
    orders.abandon(
      `${settings.self} was shut down; to see the progress of the order, type on another node: tandem status`,
    )
    void Promise.all([checks.leave(), new Promise<void>(heartbeat.end)]).then(() => {
      resources.close()
      journal.say('info', `${settings.self} Heartbeat shutdown complete.`)
      options.onExit()
    })
  }

  function detach(): void {
    checks.end()
    questions.close()
    loop.stop()
    orders.abandon('tandemd was reloaded or restarted; to see the progress of the order, type: tandem status')
    heartbeat.close()
    fencer.close()
    network.close()
    resources.close()
  }

  const { onTrial, wasUnbroken } = options
  const first = boot({ ...coreConfig(settings, options.oldFiles), onTrial, wasUnbroken }, options.saved, nowMs())
  const perform = performer(parts, () => (leaving = true))
  const loop: Loop = startLoop(first, loopClock, perform, settled)
  stateFile.watch(parts.disk.notSaved)
  flags.rehearse(first)
  post({ type: 'tick' })
  const checks = startPeriodicChecks({
    settings,
    resources,
    heartbeat,
    state,
    post: event => (event.type === 'flags' ? flags.measure(event.flags) : post(event)),
    say: text => journal.say('WARN', text),
  })

  /** The result of the last test write. */
  let unwritable: string | undefined
  const node: Node = {
    ...nodeOrders(parts, checks),
    clock: monotonicClock,
    state,
    post,
    async status() {
      ;[unwritable] = await Promise.all([stateFile.test(), heartbeat.refresh(), resources.leases.refresh()])
      return nodeStatus(options, parts, checks, unwritable)
    },
    quickStatus: () => nodeStatus(options, parts, checks, unwritable),
    fence: parts.operatorFencing.answer,
    fencingUnderWay: parts.busy,
    fenceMs: fencer.tookMs,
    pingGaps: network.pingGaps,
    missingScripts: resources.missingScripts,
    peersLostBy: next => peersLostBy(next, heartbeat, state),
    endTrial: heartbeat.restore,
    stopRemoved: next =>
      stopRemoved(next, resources, { ...loop, clock: monotonicClock }, text => journal.say('info', text)),
    validate: resources.validate,
    monitor: resources.monitor,
    notices: questions.notices,
    endLineTrial: (group, staysHere = false) => post({ type: 'trial-over', group, staysHere }),
    whyLeaseFails: resources.leases.whyLeaseFails,
    lockedMemory: resources.leases.lockedMemory,
    goAlone(name) {
      const group = settings.groups.find(({ resources }) => resources.some(one => replicatesAs(one, name)))
      return group === undefined ? { is: 'unrecorded' } : recordAccess(state, post, nowMs).goAlone(group.name)
    },
    leave: () => post({ type: 'leave' }),
    poke: () => post({ type: 'tick' }),
    detach,
  }
  return node
}
