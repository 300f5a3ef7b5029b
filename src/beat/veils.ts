/** Chooses the codebook for each heartbeat: with the veil of its key, or without one for a node of release 0.5.0. */
import { createHmac, type KeyObject } from 'node:crypto'
import { isWitnessKey } from '../common/keyIds.ts'
import type { Codebook, Veil } from '../membership/codebook.ts'
import { bootTag, type Datagram } from '../membership/datagram.ts'
import type { SigningKeys } from './keys.ts'

const rounds = [0, 1, 2, 3, 4, 5, 6, 7]
const mostKnown = 1_000

/** A Feistel network on two halves of 16 bits, with HMAC-SHA256. No cipher of node:crypto has so short a block. */
export function veilOf(secret: KeyObject): Veil {
  const mix = (round: number, half: number): number =>
    createHmac('sha256', secret).update(`veil of the hashes ${round} ${half}`).digest().readUInt16BE()
  const through = (order: readonly number[]): Veil['hide'] => {
    const known = new Map<number, number>()
    return number => {
      if (known.size > mostKnown) known.clear()
      return known.getOrInsertComputed(number, () => {
        let [left, right] = [number >>> 16, number & 0xffff]
        for (const round of order) [left, right] = [right, left ^ mix(round, right)]
        return right * 2 ** 16 + left
      })
    }
  }
  return { hide: through(rounds), show: through(rounds.toReversed()) }
}

/** By the number of each key of the nodes. A witness has no groups, and sends nothing that needs a veil. */
export const veiledBooks = (
  book: Codebook,
  { secrets }: SigningKeys,
  isWitness: boolean,
): ReadonlyMap<number, Codebook> =>
  new Map(
    [...secrets].flatMap(([id, secret]) =>
      isWitness || isWitnessKey(id) ? [] : [[id, { ...book, veil: veilOf(secret) }]],
    ),
  )

/**
 * A peer counts only a heartbeat that acknowledges its own. So until a node of 0.5.0 has been heard, none can miss the plain hashes,
 * and a new cluster never sends them.
 */
export function newOldPeers(): { heard(datagram: Datagram): void; needPlain(datagram: Datagram): boolean } {
  /** The runs of heartbeat processes whose last report had no release. */
  const boots = new Set<string>()
  return {
    heard: ({ boot, report }) =>
      void (report.release === undefined ? boots.add(bootTag(boot)) : boots.delete(bootTag(boot))),
    needPlain: ({ echoes }) => boots.size > 0 && echoes.some(({ boot }) => boots.has(boot)),
  }
}
