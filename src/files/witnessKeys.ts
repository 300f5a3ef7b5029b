/** The authkeys of a witness that has keys of its own. `beat/keys.ts` says how they are used. */

import type { Keys } from '../config/settings.ts'
import { witnessSecret } from '../system/witnessSecret.ts'

export const witnessKeyLine = (number: number, secret: Uint8Array, witness: string): string =>
  `${number} witness ${witnessSecret(secret, witness).toString('hex')}`

/** @param keys those of the nodes. */
export const witnessAuthKeys = ({ send, secrets }: Keys, witness: string): string =>
  [`auth ${send}`, ...[...secrets].map(([number, secret]) => witnessKeyLine(number, secret, witness)), ''].join('\n')
