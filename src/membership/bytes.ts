/** Reads and writes big-endian numbers. After the end of the bytes a reader returns zeros and sets `fault`; it never throws. */

export interface Writer {
  readonly bytes: Uint8Array
  at: number
}

export interface Reader {
  readonly bytes: Uint8Array
  at: number
  /** The first error: the bytes ended too early, or a value is not allowed. */
  fault: 'truncated' | 'malformed' | undefined
}

export const writer = (size: number): Writer => ({ bytes: new Uint8Array(size), at: 0 })
export const reader = (bytes: Uint8Array): Reader => ({ bytes, at: 0, fault: undefined })
export const written = (to: Writer): Uint8Array => to.bytes.subarray(0, to.at)

/** Writes a whole number with 1 to 6 bytes. For 8 bytes see `writeSafe64`. */
export function writeUint(to: Writer, size: number, value: number): void {
  for (let index = size - 1, rest = value; index >= 0; index -= 1) {
    to.bytes[to.at + index] = rest % 256
    rest = Math.floor(rest / 256)
  }
  to.at += size
}

export function readUint(from: Reader, size: number): number {
  let value = 0
  for (let index = 0; index < size; index += 1) value = value * 256 + readByte(from)
  return value
}

export function readByte(from: Reader): number {
  const byte = from.bytes[from.at]
  if (byte === undefined) {
    from.fault ??= 'truncated'
    return 0
  }
  from.at += 1
  return byte
}

export function writeSafe64(to: Writer, value: number): void {
  writeUint(to, 2, Math.floor(value / 2 ** 48))
  writeUint(to, 6, value % 2 ** 48)
}

/** Reads 8 bytes. A number with more than 53 bits is an error. */
export function readSafe64(from: Reader): number {
  const high = readUint(from, 2)
  const low = readUint(from, 6)
  if (high < 32) return high * 2 ** 48 + low
  from.fault ??= 'malformed'
  return 0
}

/** Writes 7 bits in each byte, the lowest first. The top bit is set in all bytes except the last. */
export function writeVarint(to: Writer, value: number): void {
  let rest = value
  while (rest > 127) {
    writeUint(to, 1, 128 + (rest % 128))
    rest = Math.floor(rest / 128)
  }
  writeUint(to, 1, rest)
}

/** Reads what `writeVarint` wrote. A needless zero byte at the end is an error, and so is a number with more than 53 bits. */
export function readVarint(from: Reader): number {
  let value = 0
  for (let scale = 1; scale < 2 ** 56; scale *= 128) {
    const byte = readByte(from)
    value += (byte % 128) * scale
    if (byte > 127) continue
    if ((byte === 0 && scale > 1) || !Number.isSafeInteger(value)) from.fault ??= 'malformed'
    return value
  }
  from.fault ??= 'malformed'
  return 0
}

type Flags<Name extends string> = Readonly<Record<Name, boolean>>

/** Flags as one number with a bit for each name. */
export const bitsOf = <Name extends string>(names: readonly Name[], set: Flags<Name>): number =>
  names.reduce((bits, name, at) => bits + (set[name] ? 2 ** at : 0), 0)

/** The reverse of `bitsOf`. Ignores bits without a name, because a node with a newer version might send more flags. */
export const flagsIn = <Name extends string>(bits: number, names: readonly Name[]): Flags<Name> =>
  Object.fromEntries(names.map((name, at) => [name, Math.floor(bits / 2 ** at) % 2 === 1])) as Flags<Name>

const hexOf: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

export function writeHex(to: Writer, hex: string): void {
  for (let index = 0; index < hex.length; index += 2) {
    writeUint(to, 1, Number.parseInt(hex.slice(index, index + 2), 16))
  }
}

export function readHex(from: Reader, size: number): string {
  let hex = ''
  for (let index = 0; index < size; index += 1) hex += hexOf[readByte(from)] ?? ''
  return hex
}
