/**
 * Ends the connection of DRBD to a dead partner. Writes and a take-over then do not wait for DRBD's own timers, which can thus be
 * patient with a pause. This only does sooner what DRBD would do itself; its handler still decides who may write.
 */
import { connect } from 'node:net'
import type { GroupName } from '../../common/types.ts'
import { atDeadline } from '../../system/clock.ts'
import type { CopiesInCluster } from '../base/copies.ts'
import type { Host, Tool } from '../base/host.ts'
import { explainFailure, outOfTurn, runCommand } from './commands.ts'
import { currentState, drbdEvents } from './events.ts'
import { type DrbdState, isConnected, isStandAlone } from './state.ts'

interface Port {
  readonly host: string
  readonly port: number
}

const answerWithinMs = 500

/** Whether a host answers on that port. A connected DRBD does not listen, so a refusal counts too. */
export const portProbe: Tool<(where: Port) => Promise<boolean>> =
  ({ clock }) =>
  where =>
    new Promise(resolve => {
      const end = (answers: boolean): void => {
        cancel()
        socket.destroy()
        resolve(answers)
      }
      const cancel = atDeadline(clock, answerWithinMs, () => end(false))
      const socket = connect(where, () => end(true))
      socket.on('error', ({ code }: NodeJS.ErrnoException) => end(code !== 'EHOSTUNREACH' && code !== 'ENETUNREACH'))
    })

/** From the output of `drbdsetup show`: whether both ends freeze when they lose each other. */
export const freezes = (shown: string): boolean => /^\s*fencing\s+resource-and-stonith;/m.test(shown)

/** Where the peer is, if they do. */
function portsOfFreezing(shown: string): readonly Port[] {
  if (!freezes(shown)) return []
  const found = shown.matchAll(/_remote_host[\s{]+(?:address\s+)?ipv[46] \[?([^\s\]]+)\]?:(\d+);/g)
  return [...found].map(([, host = '', port]) => ({ host, port: Number(port) }))
}

/** Exists from before the disconnect until after the connect, so that the next tandemd finishes the work. */
const fileOf = (name: string): string => `drbd-${name}.disconnected`

export const willReconnect = ({ sinceBoot }: Pick<Host, 'sinceBoot'>, name: string): boolean =>
  sinceBoot.read(fileOf(name)) !== undefined

const everyMs = 250
/** While the partner may be declared dead at any moment. */
const soonMs = 20
/** The connect would delay a take-over. */
const apartMs = 5_000
const commandLimitMs = 10_000

interface Watched {
  /** The connection to a silent partner. `isMute`: the latest probe got no answer. */
  suspect?: { ports?: readonly Port[]; isMute: boolean; nextProbeMs: number } | undefined
  apartSinceMs?: number | undefined
  nextCommandMs: number
}

/** Watches these DRBD resources until the returned function is called. */
export function watchDeadPeers(
  host: Host,
  cluster: Pick<CopiesInCluster, 'silenceOfPartner'>,
  resources: () => readonly (readonly [group: GroupName, name: string])[],
): () => void {
  const { clock, sinceBoot } = host
  const all = new Map<string, Watched>()
  const run = (name: string, file: 'drbdadm' | 'drbdsetup', ...args: readonly string[]) =>
    runCommand(outOfTurn(host, name, commandLimitMs), file, [...args, name])

  async function probe(name: string, suspect: NonNullable<Watched['suspect']>): Promise<void> {
    suspect.nextProbeMs = Number.POSITIVE_INFINITY
    suspect.ports ??= portsOfFreezing((await run(name, 'drbdsetup', 'show')).output)
    const answers = await Promise.all(suspect.ports.map(host.use(portProbe)))
    suspect.isMute = answers.length > 0 && !answers.includes(true)
    suspect.nextProbeMs = clock.nowMs() + (suspect.isMute ? 0 : everyMs)
  }

  async function disconnect(name: string, watched: Watched): Promise<void> {
    await sinceBoot.write(fileOf(name), '\n')
    watched.apartSinceMs = clock.nowMs()
    const ran = await run(name, 'drbdadm', 'disconnect', '--force')
    if (!ran.ok) throw new Error(explainFailure(ran, name))
    host.note(`the peer of ${name} is dead, so DRBD no longer waits for it; ran ${ran.command}`)
  }

  async function reconnect(name: string, watched: Watched, state: DrbdState | undefined): Promise<void> {
    const ran = state !== undefined && isStandAlone(state) ? await run(name, 'drbdadm', 'connect') : undefined
    if (ran?.ok === false) throw new Error(explainFailure(ran, name))
    sinceBoot.remove(fileOf(name))
    watched.apartSinceMs = undefined
  }

  async function oneAtATime(watched: Watched, work: Promise<void>): Promise<void> {
    watched.nextCommandMs = Number.POSITIVE_INFINITY
    try {
      await work
      watched.nextCommandMs = clock.nowMs() + everyMs
    } catch (error) {
      host.note(`${(error as Error).message}; Tandem tries again`)
      watched.nextCommandMs = clock.nowMs() + commandLimitMs
    }
  }

  /** True: look again soon. */
  function lookAt(group: GroupName, name: string): boolean {
    const nowMs = clock.nowMs()
    const watched = all.get(name) ?? { nextCommandMs: 0, apartSinceMs: willReconnect(host, name) ? nowMs : undefined }
    all.set(name, watched)
    const [state, silence] = [currentState(host.use(drbdEvents), name), cluster.silenceOfPartner?.(group)]
    // A third host would have to notice the death too.
    const isSuspect = silence !== undefined && state?.connections.size === 1 && isConnected(state)
    watched.suspect = isSuspect ? (watched.suspect ?? { isMute: false, nextProbeMs: 0 }) : undefined
    const { suspect, apartSinceMs, nextCommandMs } = watched
    if (nowMs < nextCommandMs) return false
    if (apartSinceMs !== undefined) {
      // In any other state, the disconnect of a former tandemd may still be on its way.
      const waitMs = state === undefined || !isStandAlone(state) ? commandLimitMs : silence === undefined ? 0 : apartMs
      if (nowMs - apartSinceMs >= waitMs) void oneAtATime(watched, reconnect(name, watched, state))
      return false
    }
    if (suspect === undefined) return false
    // A partner that still replicates can stop in order. Without the connection it would freeze.
    if (silence === 'fenced' || (silence === 'dead' && suspect.isMute))
      void oneAtATime(watched, disconnect(name, watched))
    else if (nowMs >= suspect.nextProbeMs) void probe(name, suspect)
    return silence === 'late'
  }

  function look(): void {
    const areSoon = resources().map(([group, name]) => lookAt(group, name))
    cancel = clock.after(areSoon.includes(true) ? soonMs : everyMs, look)
  }

  let cancel = clock.after(everyMs, look)
  return () => cancel()
}
