/** The authkeys of a witness, for tests that write their files themselves. */
import { witnessKeyLine } from '../../src/files/witnessKeys.ts'

export const keyOfWitness = (ofNodes: string, witness: string): string =>
  ofNodes.replace(/^(\d+) sha256 (\w+)$/gm, (_, number, key) =>
    witnessKeyLine(Number(number), Buffer.from(key, 'hex'), witness),
  )
