/**
 * Signs and verifies heartbeats: the last 32 bytes of a datagram are an HMAC-SHA256 of all bytes before them, checked before
 * anything is parsed. The datagram names only the number of the key. Algorithm and length are fixed, so a sender cannot choose
 * weaker ones.
 */
import { createHmac, createSecretKey, type KeyObject, randomBytes, timingSafeEqual } from 'node:crypto'
import { noNodeFlags, type Report } from '../common/types.ts'
import { wire } from '../membership/datagram.ts'
import { keyIdOf, longestBytes, shortestBytes, tagBytes } from '../membership/packet.ts'
import type { BeatSettings } from './lines.ts'

export interface SigningKeys {
  readonly send: number
  readonly secrets: ReadonlyMap<number, KeyObject>
}

export function readKeys({ send, secrets }: NonNullable<BeatSettings['keys']>): SigningKeys {
  const keys = Object.entries(secrets).map(
    ([id, hex]) => [Number(id), createSecretKey(Buffer.from(hex, 'hex'))] as const,
  )
  return { send, secrets: new Map(keys) }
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
  version: wire.oldest,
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
