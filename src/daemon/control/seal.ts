/** Encrypts the free text between the nodes. The key comes from that of the nodes, which a witness with a key of its own lacks. */
import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from 'node:crypto'
import { isWitnessKey } from '../../common/keyIds.ts'
import { unlessThrows } from '../../common/unlessThrows.ts'
import type { Keys } from '../../config/settings.ts'

export interface Seal {
  /** Printable ASCII. The same text gives the same result, so that an unchanged report is no news. */
  close(text: string): string
  /** Undefined if this node lacks the key, or the text was changed. */
  open(sealed: string): string | undefined
}

const [nonceBytes, tagBytes] = [12, 16]

/** Undefined if this host has no key of the nodes. It closes with the key that signs, which each peer has during a rotation too. */
export function sealOf({ send, secrets }: Keys): Seal | undefined {
  if (!secrets.has(send) || isWitnessKey(send)) return undefined
  const keyFor = (id: number, use: string): Buffer =>
    Buffer.from(hkdfSync('sha256', secrets.get(id)!, '', `${use} of Tandem`, 32))
  const keys = new Map([...secrets.keys()].map(id => [id, keyFor(id, 'free text')]))
  const ofNonces = keyFor(send, 'nonces')
  return {
    close(text) {
      const nonce = createHmac('sha256', ofNonces).update(text).digest().subarray(0, nonceBytes)
      const cipher = createCipheriv('aes-256-gcm', keys.get(send)!, nonce)
      const secret = Buffer.concat([cipher.update(text), cipher.final()])
      return Buffer.concat([Buffer.of(send), nonce, secret, cipher.getAuthTag()]).toString('base64url')
    },
    open: sealed =>
      unlessThrows(() => {
        const bytes = Buffer.from(sealed, 'base64url')
        const nonce = bytes.subarray(1, 1 + nonceBytes)
        const cipher = createDecipheriv('aes-256-gcm', keys.get(bytes[0]!)!, nonce, { authTagLength: tagBytes })
        cipher.setAuthTag(bytes.subarray(-tagBytes))
        return Buffer.concat([cipher.update(bytes.subarray(1 + nonceBytes, -tagBytes)), cipher.final()]).toString()
      }),
  }
}
