/**
 * The database of a dead node gets little time to answer, if it can confirm nothing any more: the node is off, or its commits need
 * the record of who has the data. Any other one keeps `answer_within`, because a take-over must find it if it accepts writes.
 */
import type { NodeId } from '../../../common/types.ts'
import { ownMs } from '../../../system/clock.ts'
import type { Host } from '../../base/host.ts'
import { DatabaseError, type Session } from '../sql/session.ts'

const limitMs = 200
const lookEveryMs = 50

/** The same session with that limit for the login and each statement. It also ends a wait that began before the death was known. */
export async function unlessDead(
  { clock, cluster }: Pick<Host, 'clock' | 'cluster'>,
  resource: string,
  node: string,
  opening: Promise<Session>,
): Promise<Session> {
  if (cluster?.deathOf === undefined) return opening
  const isPowerless = (): boolean => {
    const death = cluster.deathOf?.(node as NodeId)
    const standing = death === 'dead' && cluster.recordOf?.(resource)?.standing()
    return death === 'fenced' || standing === 'both' || standing === 'self'
  }
  const limited = <T>(answer: Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      const sinceMs = ownMs(clock)
      let cancel = clock.after(limitMs, function look() {
        if (ownMs(clock) - sinceMs < limitMs || !isPowerless()) cancel = clock.after(lookEveryMs, look)
        else reject(new DatabaseError('silent', `${node} is dead, and its database does not answer`))
      })
      void answer.then(resolve, reject).finally(() => cancel())
    })
  const session = await limited(opening).catch((error: unknown) => {
    // The login may still succeed. If it fails, `error` has said enough.
    void opening.then(
      late => late.close(),
      () => undefined,
    )
    throw error
  })
  return { ...session, query: (...words) => limited(session.query(...words)) }
}
