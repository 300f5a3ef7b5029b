/** Answers DRBD's handler. Its quick part, bin/fence-answer, gets an exit code only if the record or a power switch has settled it. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { type Clock, monotonicClock, pause } from '../../system/clock.ts'
import { fenceAnswer, fenceCodes, needsRecord, peerIn } from './fenceAnswer.ts'

const askEveryMs = 20
/** After this time the whole handler takes over, and says why writes wait. */
const patienceMs = 3_000

export const drbdFeature = ({ node }: Pick<Daemon, 'node'>, clock: Clock = monotonicClock): Feature => ({
  answers: {
    'go-alone': ({ name }) => ({ alone: node().goAlone(name) }),
    async 'fence-peer'({ env }) {
      const [peer, resource, status] = [peerIn(env), env['DRBD_RESOURCE'], node().quickStatus()]
      const peers = status.drbd?.find(one => one.resource === resource)?.peers
      // Only DRBD itself can say that a peer has no disk, or that there is a disk quorum now.
      if (!peer || !resource || peers === undefined || peers.length > 1 || peers[0]?.diskless) return {}
      const untilMs = clock.nowMs() + patienceMs
      let alone = needsRecord(status, peer, resource) ? node().goAlone(resource) : undefined
      while (alone?.is === 'pending' && clock.nowMs() < untilMs) {
        await pause(clock, askEveryMs)
        alone = node().goAlone(resource)
      }
      const answer = fenceAnswer(status, peer, resource, 0, true, alone)
      return 'code' in answer && (alone?.is === 'allowed' || answer.code === fenceCodes.fenced)
        ? { peerIs: answer }
        : {}
    },
  },
})
