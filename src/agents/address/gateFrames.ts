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
  const start = hex(version, 4) + hex(keyOf(ticket), 4)
  let line = ''
  for (const { timer, ms } of settings) {
    const body = start + hex(keyOf(timer), 4) + hex(ms, 4)
    line += `${heads[0]}${body} ${heads[1]}${body} `
  }
  return `${line}${questions[0]} ${questions[1]}\n`
}

/** Where the attribute after the one at `at` begins. */
const after = (view: DataView, at: number): number => at + aligned(Math.max(4, view.getUint16(at, isLittle)))

/** Where the first attribute of this type begins, among those from `at` to `end`; `end` if there is none. */
function find(view: DataView, at: number, end: number, type: number): number {
  while (at + 4 <= end && (view.getUint16(at + 2, isLittle) & 0x3fff) !== type) at = after(view, at)
  return at + 4 <= end && after(view, at) <= end ? at : end
}

/** Reads the elements of a set from `from` to `to`. It copies nothing, because it runs many times a second. */
function readElements(view: DataView, from: number, to: number, timers: Map<number, number>): void {
  for (let at = find(view, from, to, 1); at < to; at = find(view, after(view, at), to, 1)) {
    const end = after(view, at)
    const key = find(view, at + 4, end, attribute.key)
    const left = find(view, at + 4, end, attribute.expiration)
    // The key is an attribute of 4 bytes in another one. No time left needs more than the lower half of its 8 bytes.
    if (key + 12 > end || left + 12 > end || view.getUint16(key + 4, isLittle) !== 8) continue
    if (view.getUint32(left + 8) > 0) timers.set(timerOf(view.getUint32(key + 8)), view.getUint32(left + 8))
  }
}

function readSet(line: string): { timers: Map<number, number>; generation: number | undefined; errno: number } {
  const { buffer, byteOffset, length } = Buffer.from(line, 'hex')
  const view = new DataView(buffer, byteOffset, length)
  const found = { timers: new Map<number, number>(), generation: undefined as number | undefined, errno: 0 }
  for (let at = 0, end = 0; at + 20 <= length; at = end) {
    end = Math.min(length, at + aligned(Math.max(20, view.getInt32(at, isLittle))))
    const type = view.getUint16(at + 4, isLittle)
    if (type === netlink.error || type === netlink.done) {
      found.errno = -view.getInt32(at + 16, isLittle)
      break
    }
    found.generation = view.getUint16(at + 18)
    const list = find(view, at + 20, end, attribute.elements)
    if (list < end) readElements(view, list + 4, after(view, list), found.timers)
  }
  return found
}

/** Reads the output of `renewer` for one line. */
export function readRenewal(lines: readonly string[]): Reading | { readonly why: string } {
  const complaint = lines.find(line => line.startsWith('! '))
  if (complaint !== undefined) return { why: complaint.slice(2) }
  const sets = questions.map((_, at) => readSet(lines[at] ?? ''))
  const errno = sets.find(one => one.errno)?.errno
  if (errno && errno !== netlink.noSuchEntry) return { why: `the kernel does not show the timers (errno ${errno})` }
  return { tables: errno ? undefined : sets.map(one => one.timers), generation: sets[0]!.generation }
}
