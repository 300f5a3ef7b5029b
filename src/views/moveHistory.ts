/** What `tandem status` says about a group that waits to return to its home, or that moves again and again. Pure. */
import { advise, toType } from '../common/advice.ts'
import { span } from '../common/duration.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group } from '../common/types.ts'
import { claimOf } from '../core/claims.ts'
import { isHard, unfit } from '../core/fitness.ts'
import { hasChecks } from '../core/health.ts'
import { reasonsAgainst } from '../core/hosting.ts'
import { homeWaitMs, longStayMs, recentMoves, returnAtMs } from '../core/moveHistory.ts'
import { isHomeward } from '../core/moves.ts'
import { isStoppedByOperator } from '../core/operatorStops.ts'
import { type Cluster, groupState } from '../core/state.ts'
import type { Finding, GroupStatus } from '../protocol/status.ts'

const timesText = (count: number): string => (count === 1 ? 'once' : `${count} times in a row`)

export function failbackOf(c: Cluster, group: Group, nowMs: number): GroupStatus['failback'] {
  const { name, homes } = group
  const [home, { owner }] = [homes[0]!, c.groups.get(name)!.assignment]
  const isRunning = claimOf(c, group, owner)?.state === 'running' && c.members.peers.get(owner)?.health !== 'dead'
  if (!isHomeward(c, group) || !isRunning || c.standing.maintained.has(name) || isStoppedByOperator(c, name))
    return undefined
  const against = reasonsAgainst(c, group, home, 'failback')
  // These are problems of that node, which the status shows as such.
  if (against.some(reason => isHard(reason) || reason.startsAnyway)) return undefined
  const order = `to move it now, type: tandem move ${shellWord(name)} --to ${home}`
  if (owner !== c.config.self)
    return { why: `waits to go back to ${home}; to see why and how long, type on ${owner}: tandem status` }
  const { shortStays = 0 } = groupState(c, name).moveHistory ?? {}
  const inS = Math.ceil((returnAtMs(c, group) - nowMs) / 1000)
  if (!Number.isFinite(inS)) return undefined
  const reason = against.find(one => !one.passes || (inS <= 0 && one === unfit.noReadinessCheck))
  if (reason !== undefined) return { why: `waits to go back to ${home}, which ${reason.says}`, shortStays }
  if (inS <= 0)
    return against.length > 0
      ? { why: `goes back to ${home} when its checks have passed there "rise" times in a row; ${order}`, shortStays }
      : undefined
  const must = `${home} must be up${hasChecks(group) ? ' and healthy' : ''} for ${span(homeWaitMs(c, group) / 1000)}`
  const setting = c.config.failbackDelayMs === undefined ? 'deadtime' : 'failback_delay'
  const cause =
    shortStays > 0 ? `, because it has lost ${name} soon after its return ${timesText(shortStays)}` : ` (${setting})`
  return { why: `goes back to ${home} in ${span(inS)}: ${must}${cause}; ${order}`, inS, shortStays }
}

/** One failure and the return after it are two moves. */
const restlessMoves = 3

export const restlessProblems = (c: Cluster, nowMs: number): readonly Finding[] =>
  c.config.groups.flatMap(group => {
    const moves = recentMoves(c, group, nowMs)
    if (moves.length < restlessMoves) return []
    const last = span(Math.round((nowMs - moves.at(-1)!) / 1000))
    const text = `${group.name} has moved ${moves.length} times within ${span(longStayMs / 1000)}, last ${last} ago`
    return {
      level: 'warning',
      code: 'RESTLESS',
      text,
      ...advise(toType('to see why', `tandem explain ${shellWord(group.name)}`)),
    }
  })
