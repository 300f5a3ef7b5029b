/** Simulates the state folder of a host. It can be full or hang, and an administrator can delete or replace it. */
import { nothingSaved } from '../cluster/state.ts'
import type { Saved } from '../events.ts'
import type { Suspension } from '../types.ts'
import type { DiskContents, Host, Manager } from './types.ts'

/** The daemon reports a write as failed after this time. */
const writeLimitMs = 5_000

export function save(host: Host, manager: Manager, saved: Saved): void {
  const { disk, random, world } = host
  const fail = (why: string): void => {
    if (host.manager === manager) host.feed({ type: 'not-saved', why })
  }
  const write = (): void => {
    disk.saved = shifted(saved, host.clockZeroMs)
    disk.gen = Math.max(disk.gen, host.beat?.state.gen ?? 0) // the generation is in the same file
  }
  world.after(1 + random() * 20, () => {
    if (!host.powered || (host.manager !== manager && random() < 0.5)) return
    if (disk.hangs) {
      disk.lateWrite = () => host.manager === manager && write()
      return world.after(writeLimitMs, () => fail('the disk does not answer'))
    }
    if (!disk.writable) return fail('No space left on device')
    write()
    if (host.manager === manager) host.feed({ type: 'saved', saved })
  })
}

/** When a disk no longer hangs, it completes the last write. The manager does not learn of that. */
export function setCondition({ disk, world }: Host, condition: 'ok' | 'full' | 'hangs'): void {
  if (condition === 'ok') disk.lateWrite?.()
  disk.lateWrite = undefined
  disk.writable = condition === 'ok'
  disk.hangs = condition === 'hangs'
  disk.unwritableSinceMs = world.nowMs
}

/**
 * Performs `state NODE HOW`. Returns false if it has no effect.
 *
 * - `ok`, `full`, `hangs`: the condition of the disk.
 * - `backup` makes a backup. `restored` puts it back, and `copied OTHER` takes the folder of another node; the node must be off.
 * - `lost` deletes the folder. So does `gone`, even if the folder holds promises.
 */
export function changeDisk(host: Host, how: string, other: Host | undefined): boolean {
  const { disk } = host
  if (how === 'ok' || how === 'full' || how === 'hangs') setCondition(host, how)
  else if (how === 'backup') disk.backup = afterBoot(disk)
  else {
    const contents = how === 'restored' ? disk.backup : other?.disk
    if ((how !== 'gone' && hasPromises(host)) || (contents !== undefined && host.powered)) return false
    Object.assign(disk, afterBoot(contents ?? { saved: undefined, gen: 0 }))
    host.world.rules.diskLost(host)
  }
  return true
}

/** What a node reads after a boot. Failures and moves count only for one boot; see `savedOf`. */
export const afterBoot = ({ saved, gen }: DiskContents): DiskContents => ({
  saved: saved && { ...saved, failures: new Map(), moves: new Map() },
  gen,
})

/** True if the state folder holds a promise to take over no groups. Peers rely on it, so losing it can cause two holders. */
function hasPromises({ disk: { saved }, world }: Host): boolean {
  const { disarmedEndMs = 0, maintainedEndMs = 0, boundEndMs = 0 } = saved?.suspension ?? {}
  return Boolean(saved?.exempt?.length) || Math.max(disarmedEndMs, maintainedEndMs, boundEndMs) > world.nowMs
}

/** The saved state that a new manager reads from disk. */
export const savedState = ({ disk, clockZeroMs }: Host): Saved => shifted(disk.saved ?? nothingSaved, -clockZeroMs)

/**
 * Shifts the end times of `disarm` and `maintenance` by `byMs`. On disk they are in the global time of the simulation, because the
 * clock of a host starts again at each power-on.
 */
function shifted(saved: Saved, byMs: number): Saved {
  const { suspension } = saved
  if (suspension === undefined) return saved
  const shift = (endMs: number): number => (endMs === 0 ? 0 : endMs + byMs)
  const move = <T extends Suspension>(reported: T): T => {
    return {
      ...reported,
      disarmedEndMs: shift(reported.disarmedEndMs),
      maintainedEndMs: shift(reported.maintainedEndMs),
    }
  }
  const promises = suspension.promises.map(({ node, reported }) => ({ node, reported: move(reported) }))
  return { ...saved, suspension: { ...move(suspension), boundEndMs: shift(suspension.boundEndMs), promises } }
}
