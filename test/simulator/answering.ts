/**
 * Rule L10: while the host, the heartbeats and the network of a node are well, and its manager is away for less than the grace, no
 * lease of that node ends. A peer may be shut down meanwhile.
 */
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { normalConditions } from '../../src/forecast/hosts/network.ts'
import { faultsEndMs } from './schedule.ts'
import type { SimulatedWorld } from './world.ts'

/** As in the manual. */
const graceMs = 14_000
const checkEveryMs = 100

/** Since when a host has been well and its manager away, and the heartbeat processes that it has been well with. */
interface Spell {
  wellSinceMs: number
  awaySinceMs: number
  backSinceMs: number
  beats: readonly unknown[]
}

export function watchAnswering(world: SimulatedWorld): void {
  const spells = new Map(world.hosts.map(host => [host, { wellSinceMs: 0, awaySinceMs: 0, backSinceMs: 0, beats: [] }]))
  function checkAll(): void {
    for (const [host, spell] of spells) check(world, host, spell)
    if (world.nowMs < faultsEndMs) world.after(checkEveryMs, checkAll)
  }
  world.after(checkEveryMs, checkAll)
}

function check(world: SimulatedWorld, host: SimulatedHost, spell: Spell): void {
  const { nowMs } = world
  const { keepaliveMs, deadtimeMs } = host.files.timing
  const beats = world.hosts.map(({ beat }) => beat)
  if (
    !isWell(world, host) ||
    world.troubledAtMs > nowMs - checkEveryMs ||
    beats.some((one, at) => one !== spell.beats[at])
  )
    spell.wellSinceMs = nowMs
  spell.beats = beats
  if (host.manager === undefined || host.manager.paused) spell.backSinceMs = nowMs
  // A manager that has only just come back has not yet judged what has happened.
  else if (nowMs - spell.backSinceMs > keepaliveMs + checkEveryMs) spell.awaySinceMs = nowMs
  // The last sign of a manager is up to a keepalive older than its end.
  if (nowMs - spell.awaySinceMs >= graceMs - keepaliveMs - 2 * checkEveryMs) spell.wellSinceMs = nowMs
  if (spell.awaySinceMs - spell.wellSinceMs < 2 * world.longestDeadtimeMs) return
  if (spell.awaySinceMs < nowMs - deadtimeMs) world.rules.count('served without a manager')
  for (const [name, { kept, untilMs }] of host.machine.instances)
    if (kept && untilMs <= nowMs && untilMs > nowMs - checkEveryMs)
      world.rules.violated('L10', `the lease of ${name} has ended on ${host.node}, where all is well`)
}

function isWell({ hosts, machines, network, serviceNetwork }: SimulatedWorld, host: SimulatedHost): boolean {
  if (network.cuts.size + serviceNetwork.cuts.size > 0 || network.conditions !== normalConditions) return false
  const sends = ({ beat, files, manager }: SimulatedHost): boolean =>
    beat?.paused === false &&
    beat.sentFiles === files &&
    files === host.files &&
    (manager?.paused === false || beat === host.beat)
  const isShutDown = ({ node, beat }: SimulatedHost): boolean =>
    hosts.length === 2 &&
    !beat &&
    host.beat?.state.peers.find(({ name }) => name === node)?.lastHeard?.report.left === true
  return machines.length === hosts.length && sends(host) && hosts.every(one => sends(one) || isShutDown(one))
}
