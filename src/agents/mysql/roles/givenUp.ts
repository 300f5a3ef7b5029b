/** What `tandem mysql promote --accept-data-loss` says before it acts. */
import { seconds } from '../../../common/duration.ts'
import { type Pair, readOthers, situationOf, withOwn } from '../pair/pair.ts'
import { canBeOverridden, decidePromotion, type Situation, whatIsMissing } from '../pair/promotionRule.ts'
import { hasApplierFailed, readState } from '../server/databaseState.ts'
import { DatabaseError } from '../sql/session.ts'

/** @param isLeftOut the record of who has the data lacks this node. */
export async function sayGivenUp(pair: Pair, isLeftOut: boolean): Promise<string> {
  try {
    return givenUp(situationOf(pair, await withOwn(pair, readState), await readOthers(pair)), isLeftOut)
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    return `Tandem cannot tell which transactions this order gives up: ${error.message}`
  }
}

export function givenUp(situation: Situation, isLeftOut: boolean): string {
  const { node, own, sighting, nowMs } = situation
  const decision = decidePromotion(situation)
  if ('refused' in decision && !canBeOverridden(decision.refused)) return `this order is not enough: ${decision.why}`
  const isStuck = own.replica !== undefined && hasApplierFailed(own.replica)
  const position = own.replica?.received || own.position || 'the beginning'
  const lastSeen =
    sighting && nowMs !== undefined && `last saw ${sighting.source} ${seconds(nowMs - sighting.atMs)} ago`
  const facts = [
    `${node} has got as far as ${position}${lastSeen ? `, and ${lastSeen}` : ''}`,
    isLeftOut && `by the record, the other node may have confirmed commits without ${node}`,
    'refused' in decision && decision.why,
    // A server that has restarted does not tell what it has received.
    sighting && own.replica?.received && whatIsMissing(own, sighting, isStuck ? '' : own.replica.received),
    own.replica && `what ${node} has received and cannot apply is kept in the files of its relay log`,
  ].filter(Boolean)
  return [`this order gives up all transactions that ${node} lacks:`, ...new Set(facts)].join('\n  ')
}
