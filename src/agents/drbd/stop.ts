/** Makes a DRBD resource secondary. It stays up, so that the copy on this node still receives what the next primary writes. */

import type { Outcome } from '../../common/types.ts'
import { ownMs, pause } from '../../system/clock.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { runPerl } from '../base/perl.ts'
import { done, failed } from '../base/results.ts'
import { type DrbdOperation, exitCodeOf, explainFailure, readState, runCommand, setRole } from './commands.ts'
import searchProgram from './users.pl' with { type: 'text' }

/** How long to retry `drbdadm secondary`. It fails while the device is open, and udev can open it briefly after an unmount. */
const retryForMs = 10_000
const retryEveryMs = 500

export async function stopOne(operation: DrbdOperation, name: string): Promise<Outcome> {
  const { clock } = operation.host
  const beganMs = ownMs(clock)
  for (;;) {
    const seen = await readState(operation, name)
    if ('unknown' in seen) return stopUnseen(operation, name, seen.unknown)
    if (seen.state === undefined || seen.state.role !== 'Primary') return done
    const ran = await setRole(operation, 'secondary', name, seen.state)
    if (ran.ok) return done
    const isHeld = exitCodeOf(ran) === 11 && /held open/.test(ran.output)
    const late = ownMs(clock) - beganMs >= retryForMs || ownMs(clock) + retryEveryMs >= operation.untilMs
    if (isHeld && late) {
      const minors = [...seen.state.volumes.values()].flatMap(({ minor }) => minor ?? [])
      return failed(`${name} stays primary: its device is held open by ${await holdersOf(operation, minors)}`)
    }
    if (!isHeld && (late || ran.end.by === 'timeout' || exitCodeOf(ran) === undefined))
      return failed(explainFailure(ran, name))
    await pause(clock, retryEveryMs)
  }
}

/**
 * Stops a resource if its state cannot be read. `drbdadm secondary` does no harm if the resource is secondary already, and exit
 * code 0 proves that it is secondary now.
 */
async function stopUnseen(operation: DrbdOperation, name: string, why: string): Promise<Outcome> {
  const ran = await runCommand(operation, 'drbdadm', ['secondary', name])
  return ran.ok ? done : failed(`${why}; ${name} cannot be made secondary either: ${explainFailure(ran, name)}`)
}

/** Describes what keeps the devices open, for example `the mount on /data, dd (123)`. */
async function holdersOf(operation: DrbdOperation, minors: readonly number[]): Promise<string> {
  const { host, resource, action, untilMs } = operation
  const request = { resource, action, withinMs: Math.max(500, untilMs - ownMs(host.clock)) }
  const { output } = await runPerl(host, request, searchProgram, minors.map(String), 5_000)
  const found = output.split('\n').flatMap(line => {
    const [word = '', name = ''] = line.split(' ')
    return Object.hasOwn(holders, word) && name !== '' ? [holders[word]!(unescapeOctal(name))] : []
  })
  if (found.length === 0) return 'the kernel or a mount in another namespace (no program was found)'
  return `${found.slice(0, 5).join(', ')}${found.length > 5 ? ` and ${found.length - 5} more` : ''}`
}

/** How to name what holds a device open, by the first word of a line from `searchProgram`. */
const holders: Readonly<Record<string, (name: string) => string>> = {
  mount: name => `the mount on ${name}`,
  program: name => name,
  above: name => `/dev/${name}, which is built on it`,
  swap: name => `swap on ${name}`,
}
