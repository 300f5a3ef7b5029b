/** Whether the disks that the administrator has named may be used. Nothing here changes a machine. */
import { listed } from '../../common/words.ts'
import { megabytes } from '../../system/progress.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { printedLines } from './steps.ts'

export interface Disk {
  /** As the administrator has typed it. */
  readonly device: string
  /** A name that no boot gives to another disk, if there is one. */
  readonly path: string
  readonly bytes: number
  readonly sectorBytes: number
  /** What wipefs(8) finds, such as `ext4` or `gpt`. */
  readonly signatures: readonly string[]
}

const openAlone = `use Fcntl; sysopen my $disk, $ARGV[0], O_RDONLY | O_EXCL or exit 1`

/**
 * Prints facts as `KEY VALUE`. Only an exclusive open finds each user in the kernel, also a mount in another namespace; the other
 * questions give the user a name.
 */
const look = `[ -b "$1" ] || { echo missing; exit; }
echo "bytes $(blockdev --getsize64 "$1")"
echo "sector $(blockdev --getss "$1")"
real=$(readlink -f "$1")
case $1$real in /dev/disk/* | */dev/dm-*) ;; *)
  for link in /dev/disk/by-id/wwn-* /dev/disk/by-id/*; do
    case $link in */lvm-pv-*) ;; *) [ "$(readlink -f "$link")" != "$real" ] || echo "id $link" ;; esac
  done ;;
esac
[ "$(blockdev --getro "$1")" = 0 ] || echo "use it is read-only"
lsblk -nrpo NAME,MOUNTPOINT "$1" | while read -r part place; do
  case $place in '') ;; '[SWAP]') echo "use $part is swap space" ;; *) echo "use $part is mounted on $place" ;; esac
done
lsblk -nrpo NAME,TYPE "$1" | sed 1d | while read -r name type; do
  [ "$type" = part ] || echo "use it is a part of $name"
done
for part in $(lsblk -nrpo KNAME "$1"); do
  find /proc/[0-9]*/fd -maxdepth 1 -lname "$part" 2>/dev/null | while IFS=/ read -r _ _ pid _; do
    name=$(cat "/proc/$pid/comm" 2>/dev/null) || continue
    case $name in *udev*) ;; *) echo "use $name (process $pid) has it open" ;; esac
  done
done
if command -v perl >/dev/null; then perl -e "$2" "$1"
else python3 -c 'import os, sys; os.open(sys.argv[1], os.O_RDONLY | os.O_EXCL)' "$1" 2>/dev/null
fi || echo "use the kernel or a program holds it"
for file in /etc/fstab /etc/crypttab /etc/drbd.conf /etc/drbd.d/*.res; do
  for word in $(sed 's/#.*//' "$file" 2>/dev/null | grep -oE '(/dev/|(PART)?(UUID|LABEL)=)[^[:space:];"]+'); do
    case $word in *=*) word=$(findfs "$word" 2>/dev/null) || continue ;; esac
    if lsblk -nrpo KNAME "$real" | grep -qxF "$(readlink -f "$word")"; then echo "use $file names it"; fi
  done
done
blockdev --flushbufs "$1"
found=$(wipefs --no-act --noheadings --output TYPE "$1")
for type in $found; do echo "signature $type"; done`

/** Returns the disk, or why it is missing or in use. */
export async function lookAtDisk({ remote, name }: Machine, device: string): Promise<Disk | string> {
  const lines = await printedLines(remote, look, [device, openAlone])
  if (typeof lines === 'string') return `cannot look at ${device} on ${name}: ${lines}`
  const told = (key: string): string[] =>
    lines.flatMap(line => (line.startsWith(`${key} `) ? line.slice(key.length + 1) : []))
  if (lines.includes('missing')) return `${name} has no disk ${device}; to list its disks, type there: lsblk --paths`
  const [use] = told('use')
  if (use !== undefined)
    return `${device} on ${name} is in use: ${use}\nName a disk that nothing uses. --erase does not take this one.`
  return {
    device,
    path: told('id').find(link => !/["\\]/.test(link)) ?? device,
    bytes: Number(told('bytes')[0]),
    sectorBytes: Number(told('sector')[0]),
    signatures: [...new Set(told('signature'))],
  }
}

const kinds: readonly (readonly [RegExp, string])[] = [
  [/^drbd/, 'data of DRBD'],
  [/^LVM/, 'a physical volume of LVM'],
  [/raid/i, 'a member of a RAID'],
  [/^(gpt|dos|PMBR)$/, 'a partition table'],
  [/^crypto/, 'encrypted data'],
  [/^swap/, 'swap space'],
]

export const saySignatures = ({ signatures }: Disk): string =>
  listed([...new Set(signatures.map(type => kinds.find(([is]) => is.test(type))?.[1] ?? `a file system (${type})`))])

/** Returns both disks, or why one of them is refused. `erased` is as in `DataAnswers`. */
export async function chooseDisks(
  pair: Pair,
  devices: readonly string[],
  erased: readonly string[],
): Promise<readonly [Disk, Disk] | string> {
  const [own, other] = await Promise.all([lookAtDisk(pair[0], devices[0]!), lookAtDisk(pair[1], devices[1]!)])
  if (typeof own === 'string') return own
  if (typeof other === 'string') return other
  const refusals = [own, other].flatMap((disk, at) => {
    const word = `${pair[at]!.name}=${disk.device}`
    if (disk.signatures.length === 0 || erased.includes(word)) return []
    return `${disk.device} on ${pair[at]!.name} is not empty: it has ${saySignatures(disk)}\nName an empty disk. Or, to erase all that is on this one, add the option: --erase ${word}`
  })
  if (refusals.length > 0) return refusals.join('\n')
  if (other.bytes < own.bytes)
    return `${other.device} on ${pair[1].name} has ${other.bytes} bytes (${megabytes(other.bytes)}), less than the ${own.bytes} (${megabytes(own.bytes)}) of ${own.device} on ${pair[0].name}\nGive ${pair[1].name} a disk that is at least as large.`
  // DRBD takes the larger size when the nodes connect, also below a mounted file system.
  if (other.sectorBytes !== own.sectorBytes)
    return `${own.device} on ${pair[0].name} has sectors of ${own.sectorBytes} bytes, but ${other.device} on ${pair[1].name} has sectors of ${other.sectorBytes}, so writes could fail on one of them\nName disks with sectors of the same size; "lsblk --topology" shows it as LOG-SEC.`
  return [own, other]
}
