/**
 * The bytes of a renewal of the exact lease: frames on `lo` that set the timers of gateRules.ts, and questions to the kernel that
 * read them. Neither is a transaction of nftables, and neither depends on other tables.
 *
 * Tables share no set, and the family `arp` sees only ARP. So each frame is sent twice: as ARP, and as IPv4. Only a process with
 * CAP_NET_RAW can send either.
 */
import { endianness } from 'node:os'
import type { Frames, Reading } from '../../common/exactLease.ts'
import { onesComplement } from './announcer.ts'

/**
 * The program that talks to the kernel; Perl, because Node has neither kind of socket. Input: a line of words in hex, each a frame
 * after `f` or a question after `q`. It prints a line for each question, and then ".".
 */
export const renewer = String.raw`
$0 = "tandem-lease"; $| = 1;
sub refused { print "! $_[0]: $!\n" }
while (<STDIN>) {
  my $out = "";
  fileno(F) or socket(F, 17, 3, 0) or refused("no packet socket");
  fileno(N) or socket(N, 16, 3, 12) or refused("no netlink socket");
  for (split) {
    my $bytes = pack("H*", substr($_, 1));
    if (/^f/) { send(F, $bytes, 0, pack("S n i x12", 17, 0, 1)) or refused("cannot send on lo"); next }
    send(N, $bytes, 0, pack("S x10", 16)) or refused("cannot ask the kernel"), next;
    for (my $done; !$done;) {
      defined(recv(N, $bytes, 65536, 0)) or die "netlink: $!\n";
      $out .= unpack("H*", $bytes);
      for (my $at = 0; $at < length $bytes;) {
        my ($length, $type) = unpack("L S", substr($bytes, $at, 6));
        $done ||= $type < 4;
        $at += ($length + 3) & ~3;
      }
    }
    $out .= "\n";
  }
  print "$out.\n";
}
`

export const timerSet = 'leases'
/** Both numbers are reserved for experiments (RFC 3692, RFC 5494), so the host ignores a frame that finds no rule. */
export const ipProtocol = 253
export const arpHardware = 256
/** Where the parts of a frame are, in bytes from its network header. They follow what ARP needs. */
export const offsets = { version: 28, ticket: 32, timer: 36, length: 40 } as const
const size = 44

/** The key of a timer in the set. It reads the same in both byte orders, because versions of nft differ in converting it. */
export const keyOf = (timer: number): number => (timer >> 8) * 0x1000001 + (timer & 0xff) * 0x10100
export const timerOf = (key: number): number => ((key & 0xff) << 8) | ((key >>> 8) & 0xff)

const hex = (number: number, bytes: number): string => number.toString(16).padStart(2 * bytes, '0')

function ipHeader(): string {
  const form = (checksum: number): string =>
    `4500${hex(size, 2)}0000000001${hex(ipProtocol, 1)}${hex(checksum, 2)}7f0000017f000001`
  return form(onesComplement([...Buffer.from(form(0), 'hex')]))
}

const heads = [
  ['0800', ipHeader()],
  ['0806', `${hex(arpHardware, 2)}08000604`],
].map(([type, header]) => `f${hex(0, 12)}${type}${header!.padEnd(2 * offsets.version, '0')}`)

const isLittle = endianness() === 'LE'
const hostHex = (number: number, bytes: number): string =>
  isLittle ? Buffer.from(hex(number, bytes), 'hex').reverse().toString('hex') : hex(number, bytes)
const aligned = (length: number): number => (length + 3) & ~3

/** From linux/netlink.h and linux/netfilter/nf_tables.h. */
const netlink = { error: 2, done: 3, dump: 0x301, getElements: 0xa0d, noSuchEntry: 2, inet: 1, arp: 3 }
const attribute = { table: 1, set: 2, elements: 3, key: 1, expiration: 5 }

function question(family: number): string {
  const text = (type: number, value: string): string =>
    hostHex(value.length + 5, 2) +
    hostHex(type, 2) +
    Buffer.from(value.padEnd(aligned(value.length + 1), '\0')).toString('hex')
  const body = `${hex(family, 1)}000000${text(attribute.table, 'tandem')}${text(attribute.set, timerSet)}`
  return `q${hostHex(16 + body.length / 2, 4)}${hostHex(netlink.getElements, 2)}${hostHex(netlink.dump, 2)}${hex(0, 8)}${body}`
}

const questions = [netlink.inet, netlink.arp].map(question)

/** The input of `renewer` that sends the frames, and then reads the timers of both tables. */
export function renewalLine({ version, ticket, settings }: Frames): string {
  const frames = settings.flatMap(({ timer, ms }) =>
    heads.map(head => head + [version, keyOf(ticket), keyOf(timer), ms].map(part => hex(part, 4)).join('')),
  )
  return `${[...frames, ...questions].join(' ')}\n`
}

const u16 = (bytes: Buffer, at: number): number => (isLittle ? bytes.readUInt16LE(at) : bytes.readUInt16BE(at))
const i32 = (bytes: Buffer, at: number): number => (isLittle ? bytes.readInt32LE(at) : bytes.readInt32BE(at))

/** The values of the attributes of this type. */
function valuesIn(bytes: Buffer, type: number): Buffer[] {
  const values: Buffer[] = []
  for (let at = 0; at + 4 <= bytes.length; at += aligned(Math.max(4, u16(bytes, at))))
    if ((u16(bytes, at + 2) & 0x3fff) === type) values.push(bytes.subarray(at + 4, at + u16(bytes, at)))
  return values
}

function readSet(bytes: Buffer): { timers: Map<number, number>; generation: number | undefined; errno: number } {
  const found = { timers: new Map<number, number>(), generation: undefined as number | undefined, errno: 0 }
  for (let at = 0; at + 20 <= bytes.length; at += aligned(Math.max(20, i32(bytes, at)))) {
    if ([netlink.error, netlink.done].includes(u16(bytes, at + 4))) return { ...found, errno: -i32(bytes, at + 16) }
    found.generation = bytes.readUInt16BE(at + 18)
    const lists = valuesIn(bytes.subarray(at + 20, at + i32(bytes, at)), attribute.elements)
    for (const element of lists.flatMap(list => valuesIn(list, 1))) {
      const [key] = valuesIn(element, attribute.key).flatMap(data => valuesIn(data, 1))
      const leftMs = Number(valuesIn(element, attribute.expiration)[0]?.readBigUInt64BE() ?? 0)
      if (key?.length === 4 && leftMs > 0) found.timers.set(timerOf(key.readUInt32BE()), leftMs)
    }
  }
  return found
}

/** Reads the output of `renewer` for one line. */
export function readRenewal(lines: readonly string[]): Reading | { readonly why: string } {
  const complaint = lines.find(line => line.startsWith('! '))
  if (complaint !== undefined) return { why: complaint.slice(2) }
  const sets = questions.map((_, at) => readSet(Buffer.from(lines[at] ?? '', 'hex')))
  const errno = sets.find(one => one.errno)?.errno
  if (errno && errno !== netlink.noSuchEntry) return { why: `the kernel does not show the timers (errno ${errno})` }
  return { tables: errno ? undefined : sets.map(one => one.timers), generation: sets[0]!.generation }
}
