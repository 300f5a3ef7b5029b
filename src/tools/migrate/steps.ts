/** The steps that replace Heartbeat on one node. orders.ts describes them. */

import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import type { Group } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Status } from '../../protocol/status.ts'
import { heartbeatPid } from '../../system/otherManagers.ts'
import { endHeartbeat, makeHaCfReadable, startHeartbeat } from './heartbeatService.ts'
import { addDropIns, removeDropIns, setAtBoot, startsAtBoot } from './initSystem.ts'
import { stopGroups } from './localGroups.ts'
import type { HelperOrder, HelperRole } from './orders.ts'
import { writeChoice } from './takeoverChoice.ts'
import {
  addressesHere,
  type Manager,
  managerHere,
  setTandemAtBoot,
  statusHere,
  tandemService,
} from './tandemService.ts'
import { within } from './within.ts'

const startLimitMs = 30_000

export interface Steps {
  /** Throws if the step fails. */
  perform(order: HelperOrder): Promise<void>
  manager(): Promise<Manager>
  /** The step that this node must take now, although it has no order for it. */
  unasked?(): Promise<HelperOrder | undefined>
  /** Only for a node that may be without a manager for a limited time after this order: then `run` stops all its groups. */
  readonly release?: { afterMs(order: HelperOrder): number; run(): Promise<void> }
}

/** @param note gets what the administrator must know. */
export function stepsHere(settings: Settings, role: HelperRole, note: (text: string) => void): Steps {
  const { self, groups, timing } = settings
  const tandem = tandemService()
  let startedAtBoot = false
  let undoChoice: (() => void) | undefined
  /** The work that is left after the kill of Heartbeat. */
  let ending: Promise<void> = Promise.resolve()

  async function stop(chosen: readonly Group[]): Promise<void> {
    for (const name of await stopGroups(chosen, settings))
      note(`${self} has stopped the group ${name}, so that it cannot run on both nodes`)
  }

  const release = (which: 'all' | 'foreign'): Promise<void> =>
    stop(groups.filter(({ homes }) => which === 'all' || homes[0] !== self))

  /** An address that tandemd has added itself still has a lifetime. Heartbeat would take it for started, and then lose it. */
  async function endTandem(): Promise<void> {
    await tandem.end()
    if (heartbeatPid() !== undefined) return
    const leased = (await addressesHere()).flatMap(({ address, validSeconds }) =>
      validSeconds === undefined ? [] : address,
    )
    await stop(groups.filter(group => serviceAddresses(group).some(({ address }) => leased.includes(address))))
  }

  /** A tandemd that does not hear the other node starts all groups after `initdead`. So the first node gives up before that. */
  async function startFirst(): Promise<void> {
    const limitMs = timing.initdeadMs / (role.graceMs === undefined ? 2 : 3)
    try {
      await tandem.start(role.graceMs === undefined ? startLimitMs : limitMs)
      const hearsAll = async () => (await statusHere())?.nodes.every(({ state }) => state === 'up')
      if (!(await within(limitMs, hearsAll, 100))) throw new Error('tandemd does not hear the other node')
    } catch (error) {
      await endTandem()
      throw error
    }
  }

  async function verify(): Promise<void> {
    let status: Status | undefined
    const isWell = async () => {
      status = await statusHere()
      return status?.nodes.every(({ state }) => state === 'up') && status.groups.every(runsOnOneNode)
    }
    if (!(await within(startLimitMs, isWell, 100))) throw new Error(status?.headline ?? 'tandemd does not answer')
  }

  /** The drop-in goes last: with `KillMode=control-group`, systemd does not start Heartbeat while its services still run. */
  const resume = (): Promise<void> => startAgain().finally(() => removeDropIns('heartbeat'))

  async function startAgain(): Promise<void> {
    undoChoice?.()
    undoChoice = undefined
    if (startedAtBoot) await setAtBoot('heartbeat', 'enable')
    if (heartbeatPid() !== undefined) return
    const copy = makeHaCfReadable()
    if (copy !== undefined)
      note(`${self}: the lines of ha.cf that Heartbeat does not know are comments now; ${copy} is the old file`)
    await setTandemAtBoot('disable')
    await startHeartbeat().catch(async error => {
      // Heartbeat runs on the other node already, and starts all groups after `initdead`.
      if (role.isFirst) await release('all')
      throw error
    })
  }

  async function perform(order: HelperOrder): Promise<void> {
    if (order.step === 'start-tandem') await ending
    else await ending.catch(() => undefined)
    switch (order.step) {
      case 'prepare':
        startedAtBoot = await startsAtBoot('heartbeat')
        if (startedAtBoot) await setAtBoot('heartbeat', 'disable')
        if (role.choice !== undefined) undoChoice ??= writeChoice(role.choice)
        return addDropIns('heartbeat')
      case 'end-heartbeat':
        ending = (await endHeartbeat(settings.watchdog !== undefined))()
        ending.catch(() => undefined) // the step start-tandem reports it
        return
      case 'start-tandem':
        await (role.isFirst ? startFirst() : tandem.start(startLimitMs))
        return setTandemAtBoot('enable')
      case 'verify':
        return verify()
      case 'end-tandem':
        return endTandem()
      case 'release':
        return heartbeatPid() === undefined ? release(order.groups) : undefined
      case 'start-heartbeat':
        return resume()
      case 'finish':
        if (heartbeatPid() !== undefined) return resume()
        if (role.graceMs !== undefined && !order.isPeerUnmanaged && !(await statusHere())) await release('all')
        return removeDropIns('heartbeat')
    }
  }

  const { graceMs } = role
  if (graceMs === undefined) return { perform, manager: managerHere }
  // The other node may have a manager, which would start the groups of this node. A new Heartbeat first waits for `initdead`.
  const afterMs = ({ step }: HelperOrder): number => (step === 'release' ? timing.initdeadMs : graceMs) / 2
  return { perform, manager: managerHere, release: { afterMs, run: () => release('all') } }
}

export const runsOnOneNode = ({ state, on }: Status['groups'][number]): boolean =>
  on.length === 1 && (state === 'running' || state === 'alone')
