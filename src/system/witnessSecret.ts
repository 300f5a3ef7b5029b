/** The key of a witness, from a key of the nodes. The text cannot be taken for a heartbeat, so no signature of one gives it away. */
import { createHmac } from 'node:crypto'

export const witnessSecret = (secret: Uint8Array, witness: string): Buffer =>
  createHmac('sha256', secret).update(`key of the witness ${witness}`).digest()
