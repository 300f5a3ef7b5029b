/**
 * Signs and verifies heartbeats: the last 32 bytes of a datagram are an HMAC-SHA256 of all bytes before them, checked before
 * anything is parsed. The datagram names only the number of the key. Algorithm and length are fixed, so a sender cannot choose
 * weaker ones.
 *
 * A witness may have only keys of its own, which the nodes compute from theirs. A node accepts such a key from the witness alone.
 * It sends each heartbeat twice then, once for its partner and once for the witness, and each host skips the copy for the other.
 */
import { createHmac, createSecretKey, type KeyObject, randomBytes, timingSafeEqual } from 'node:crypto'
import { isWitnessKey, keyNumberOf, witnessKeyId } from '../common/keyIds.ts'
import { type NodeId, noNodeFlags, type Report } from '../common/types.ts'
import { wire } from '../membership/datagram.ts'
import { keyIdOf, longestBytes, shortestBytes, tagBytes } from '../membership/packet.ts'
import { witnessSecret } from '../system/witnessSecret.ts'
import type { BeatSettings } from './lines.ts'

export interface SigningKeys {
  readonly send: number
  readonly secrets: ReadonlyMap<number, KeyObject>
}

/** @param witness only on a node: the host whose keys to add. */
export function readKeys({ send, secrets }: NonNullable<BeatSettings['keys']>, witness?: NodeId): SigningKeys {
  const keys = new Map<number, KeyObject>()
  for (const [id, hex] of Object.entries(secrets)) {
    const secret = Buffer.from(hex, 'hex')
    keys.set(Number(id), createSecretKey(secret))
    if (witness !== undefined) keys.set(witnessKeyId(Number(id)), createSecretKey(witnessSecret(secret, witness)))
  }
  return { send, secrets: keys }
}

/**
 * Whether a datagram with that key is meant for another host. A node must not look further at one that a witness could have signed
 * in the name of a node.
 *
 * @param sender as the datagram says; undefined: no host of this cluster.
 */
export function isForOther(
  { secrets }: SigningKeys,
  { self, witness }: Pick<BeatSettings, 'self' | 'witness'>,
  keyId: number,
  sender: NodeId | undefined,
): boolean {
  if (sender === undefined) return false
  if (self !== witness) return isWitnessKey(keyId) && sender !== witness
  return !secrets.has(keyId) && secrets.has(isWitnessKey(keyId) ? keyNumberOf(keyId) : witnessKeyId(keyId))
}

/** Appends the signature to `bytes`. It signs with key number `send`, so the header in `bytes` must contain that number. */
export function signed({ send, secrets }: SigningKeys, bytes: Uint8Array): Buffer {
  return Buffer.concat([bytes, hmac(secrets.get(send)!, bytes)])
}

export type Unverified = 'short' | 'long' | 'not-tandem' | 'unknown-key' | 'wrong-key'

/** Checks the signature. Returns the datagram without its signature, or why the datagram is refused. */
export function verified(
  { secrets }: SigningKeys,
  datagram: Uint8Array,
): Uint8Array | { readonly refused: Unverified } {
  if (datagram.length < shortestBytes) return { refused: 'short' }
  if (datagram.length > longestBytes) return { refused: 'long' }
  const keyId = keyIdOf(datagram)
  if (keyId === undefined) return { refused: 'not-tandem' }
  const secret = secrets.get(keyId)
  if (secret === undefined) return { refused: 'unknown-key' }
  const bytes = datagram.subarray(0, datagram.length - tagBytes)
  const signature = datagram.subarray(datagram.length - tagBytes)
  return timingSafeEqual(hmac(secret, bytes), signature) ? bytes : { refused: 'wrong-key' }
}

const hmac = (secret: KeyObject, bytes: Uint8Array): Buffer => createHmac('sha256', secret).update(bytes).digest()

/**
 * Tests with the real keys that valid signatures are accepted and others refused. Returns what failed. Without this test, a
 * cluster that accepts every heartbeat looks healthy until it is attacked (CVE-2022-2553).
 */
export function selfTest(keys: SigningKeys, bytes: Uint8Array): string | undefined {
  const good = signed(keys, bytes)
  if ('refused' in verified(keys, good)) return 'a heartbeat signed with our own key is refused'
  const wrong: SigningKeys = { send: keys.send, secrets: new Map([[keys.send, createSecretKey(randomBytes(32))]]) }
  if (!('refused' in verified(keys, signed(wrong, bytes)))) return 'a heartbeat signed with another key is accepted'
  const changed = Buffer.from(good)
  changed[changed.length - tagBytes - 1]! ^= 1
  if (!('refused' in verified(keys, changed))) return 'a changed heartbeat is accepted'
  return undefined
}

const emptyReport: Report = {
  ...noNodeFlags,
  nodes: [],
  splitPolicy: 'wait',
  configDigest: 0,
  groupsDigest: 0,
  dead: new Set(),
  idle: new Set(),
  pings: 0,
  claims: new Map(),
}

/** A heartbeat without content, to encode for `selfTest`. */
export const selfTestDatagram = ({ self }: BeatSettings) => ({
  version: wire.newest,
  reads: wire.newest,
  from: self,
  gen: 0,
  boot: '0'.repeat(32),
  seq: 0,
  managerAgeMs: 0,
  realtime: false,
  deadtimeMs: 0,
  keepaliveMs: 0,
  echoes: [],
  report: emptyReport,
})
