/** Shows a round of `tandem patch` in the status, and puts its result into the history. */
import { join } from 'node:path'
import { advise, toType } from '../../common/advice.ts'
import { listed } from '../../common/words.ts'
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { isOver, Round, roundFile, Turn, turnFile } from '../../files/patchRecords.ts'
import type { Finding } from '../../protocol/status.ts'
import { readIfThere } from '../../system/optionalFiles.ts'
import { parseJson } from '../../system/storedFile.ts'
import type { HistoryFeature } from '../history/daemon.ts'

/** What the unit of a turn may need to begin, at first and after a boot. */
const startS = 120

const works = (pid: number | undefined): boolean => readIfThere(`/proc/${pid}/cmdline`)?.includes('patch') === true

const isUnderWay = (turn: Turn): boolean =>
  !isOver(turn) && (works(turn.pid) || Date.now() - Date.parse(turn.time) < 1_000 * startS || process.uptime() < startS)

export function patchFeature({ dirs, settings }: Daemon, history: HistoryFeature): Feature {
  const readTurn = (): Turn | undefined => parseJson(Turn, readIfThere(join(dirs.stateDir, turnFile)))
  let turn = readTurn()
  let recorded = turn && isOver(turn) ? turn.time : undefined

  function findingOf(round: Round | undefined): Finding | undefined {
    const { self } = settings()
    const about = round ? self : turn?.leader
    if (about === undefined || (round === undefined && turn!.stage === 'done')) return undefined
    const found = { level: 'error', about } as const
    if ((turn && isUnderWay(turn)) || (round?.why === undefined && works(round?.pid))) {
      const text = `"tandem patch" on ${about} is updating the hosts`
      return { ...found, code: 'PATCH', text, ...advise('wait for its end') }
    }
    const why = round?.why ?? (turn?.stage === 'failed' ? `on ${self}, ${turn.why}` : 'it was broken off')
    return {
      ...found,
      code: 'PATCH-FAILED',
      summary: '"tandem patch" has stopped before its end',
      text: `"tandem patch" has stopped before its end: ${why.split('\n').slice(0, 2).join('; ')}`,
      ...advise(
        toType('correct the cause, then', 'tandem patch', about),
        toType('to give the round up', 'tandem patch --abandon', about),
      ),
    }
  }

  let told: string | undefined

  return {
    problems() {
      turn = readTurn()
      const found = findingOf(parseJson(Round, readIfThere(join(dirs.stateDir, roundFile))))
      if (found && found.text !== told) history.milestone!('patch', found.text)
      told = found?.text
      if (turn?.stage === 'done' && turn.time !== recorded) {
        history.milestone!('patch', `"tandem patch" has finished ${listed(turn.hosts ?? [settings().self])}`)
        recorded = turn.time
      }
      return found ? [found] : []
    },
    join: () => ({
      status: status =>
        turn?.stage === 'done'
          ? { ...status, lastPatch: { time: turn.time, hosts: turn.hosts ?? [status.node] } }
          : status,
    }),
  }
}
