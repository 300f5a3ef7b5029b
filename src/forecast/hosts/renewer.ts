/** Simulates the renewer of a host (`bin/lease`). It keeps the addresses for as long as it is told, and outlives both daemons. */
import { leaseMs } from '../../common/lease.ts'
import type { BeatState } from '../../membership/beatState.ts'
import { isLive, lease } from './machine.ts'
import type { SimHost } from './types.ts'

const keptOn = ({ machine, world }: SimHost) =>
  [...machine.instances.values()].filter(one => one.kept && isLive(one, world.nowMs))

/** Allows this host to keep its addresses until `untilMs`, by its own clock. A time before the current limit has no effect. */
export function allowAddresses(host: SimHost, untilMs: number | undefined): void {
  const { machine, world } = host
  const atMs = (untilMs ?? Number.NEGATIVE_INFINITY) + host.clockZeroMs
  if (atMs <= machine.allowedMs) return
  machine.allowedMs = atMs
  machine.unheardPeers = world.rules.silentPeers(host)
}

/** An order of the heartbeat process. An address whose lease has ended gets no new one. */
export function renewForBeat(host: SimHost, untilMs: number, cuts: boolean): void {
  if (keptOn(host).length === 0) return
  if (cuts) host.machine.allowedMs = Number.NEGATIVE_INFINITY
  allowAddresses(host, untilMs)
  renewKept(host)
  if (cuts) tellKept(host)
}

/** A lifetime is shorter than a bridge, so it is renewed again. */
export function renewKept(host: SimHost): void {
  const { files, machine, renewerRandom, world } = host
  const { allowedMs } = machine
  for (const instance of keptOn(host)) lease(machine, instance, files.timing, world.nowMs, renewerRandom)
  const lengthMs = leaseMs(files.timing)
  if (!files.timing.exactLease && lengthMs > 0 && allowedMs - world.nowMs > files.timing.deadtimeMs)
    world.after(lengthMs / 3, () => machine.allowedMs === allowedMs && renewKept(host))
}

const keptUntilMs = (host: SimHost): number | undefined =>
  keptOn(host).length > 0 ? host.machine.allowedMs - host.clockZeroMs : undefined

/** Tells the heartbeat process whether addresses are kept, and until when. */
export function tellKept(host: SimHost): void {
  const endsMs = keptUntilMs(host)
  host.world.after(0, () => host.tellBeat({ type: 'kept', endsMs }))
}

/** While no manager asks the renewer, it shows the heartbeat process that it lives. */
export function showAlive(host: SimHost, { renewal, managerSeenAtMs }: BeatState): void {
  if (!host.files.timing.exactLease || !renewal.isKept || !host.machine.hasRenewer) return
  if (host.localMs - Math.max(managerSeenAtMs, renewal.heardAtMs) > 1_200)
    host.tellBeat({ type: 'kept', endsMs: keptUntilMs(host) })
}
