/** Reads certificates, and makes one that signs itself. node:crypto cannot do that, and tandemd has no memory to spare for a library. */
import { createPublicKey, generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto'
import { ipv6Words, isIpv4 } from '../common/addresses.ts'

/** All that a PEM file has. Throws if one is damaged. */
export const certificatesIn = (pem: string): X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).map(one => new X509Certificate(one))

export const newPrivateKey = (): string =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()

/** One value in DER, of less than 64 KiB. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255]
  return Buffer.concat([Buffer.of(tag, ...size), content])
}

const tags = { integer: 2, bits: 3, bytes: 4, id: 6, text: 12, shortTime: 23, longTime: 24, list: 48, set: 49 } as const
const list = (...parts: readonly Uint8Array[]): Buffer => der(tags.list, ...parts)
const id = (hex: string): Buffer => der(tags.id, Buffer.from(hex, 'hex'))
const ids = { ecdsaWithSha256: '2a8648ce3d040302', commonName: '550403', subjectAltName: '551d11' } as const

function alternativeName(name: string): Buffer {
  const bytes = isIpv4(name) ? name.split('.').map(Number) : ipv6Words(name)?.flatMap(word => [word >> 8, word & 255])
  return bytes ? der(0x87, Buffer.from(bytes)) : der(0x82, Buffer.from(name))
}

/**
 * As in RFC 5280. It is valid from 1990 to 2199, so that no clock is wrong enough.
 * @param names host names and addresses.
 */
export function newCertificate(privateKey: string, names: readonly string[]): string {
  const serial = Buffer.concat([Buffer.of(1), randomBytes(11)])
  // OpenSSL finds a trusted certificate by its subject, so each has its own.
  const commonName = list(id(ids.commonName), der(tags.text, Buffer.from(`Tandem ${serial.toString('hex')}`)))
  const subject = list(der(tags.set, commonName))
  const algorithm = list(id(ids.ecdsaWithSha256))
  const version3 = der(0xa0, der(tags.integer, Buffer.of(2)))
  const validity = list(
    der(tags.shortTime, Buffer.from('900101000000Z')),
    der(tags.longTime, Buffer.from('21991231000000Z')),
  )
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' })
  const extensions = der(0xa3, list(list(id(ids.subjectAltName), der(tags.bytes, list(...names.map(alternativeName))))))
  const signed = list(version3, der(tags.integer, serial), algorithm, subject, validity, subject, publicKey, extensions)
  const signature = der(tags.bits, Buffer.of(0), sign('sha256', signed, privateKey))
  return new X509Certificate(list(signed, algorithm, signature)).toString()
}
