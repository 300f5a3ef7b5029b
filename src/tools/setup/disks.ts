/** Whether the disks that the administrator has named may be used. Nothing here changes a machine. */
import { allInOrder, Failure, failure, reworded } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import { megabytes } from '../../system/progress.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { shell } from './shell.ts'
import { printedLines, valuesOf } from './steps.ts'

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

/** Refuses a disk that is missing or in use. @param ownFile a file of DRBD that may name it. */
export async function inspectDisk({ remote, name }: Machine, device: string, ownFile = ''): Promise<Disk> {
  const lines = await printedLines(remote, shell('look-at-disk'), [device, ownFile]).catch(
    reworded(why => `cannot look at ${device} on ${name}: ${why}`),
  )
  const told = (key: string): string[] => valuesOf(lines, key)
  if (lines.includes('missing'))
    throw failure`${name} has no disk ${device}; to list its disks, type there: lsblk --paths`
  const [use] = told('use')
  if (use !== undefined)
    throw failure`${device} on ${name} is in use: ${use}\nName a disk that nothing uses. --erase does not take this one.`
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

export const sayNotEmpty = ({ name }: Machine, disk: Disk): string =>
  `${disk.device} on ${name} is not empty: it has ${saySignatures(disk)}\nName an empty disk. Or, to erase all that is on this one, add the option: --erase ${name}=${disk.device}`

/** `erased` is as in `DataAnswers`. */
export async function chooseDisks(
  pair: Pair,
  devices: readonly string[],
  erased: readonly string[],
): Promise<readonly [Disk, Disk]> {
  const [own, other] = await allInOrder([inspectDisk(pair[0], devices[0]!), inspectDisk(pair[1], devices[1]!)])
  const refusals = [own, other].flatMap((disk, at) =>
    disk.signatures.length === 0 || erased.includes(`${pair[at]!.name}=${disk.device}`)
      ? []
      : sayNotEmpty(pair[at]!, disk),
  )
  if (refusals.length > 0) throw new Failure(refusals.join('\n'))
  checkFit(pair, own, other)
  return [own, other]
}

export type DiskSize = Pick<Disk, 'device' | 'bytes' | 'sectorBytes'>

/** Refuses a disk of the other machine that cannot take a copy of the own one. */
export function checkFit(pair: Pair, own: DiskSize, other: DiskSize): void {
  if (other.bytes < own.bytes)
    throw failure`${other.device} on ${pair[1].name} has ${other.bytes} bytes (${megabytes(other.bytes)}), less than the ${own.bytes} (${megabytes(own.bytes)}) of ${own.device} on ${pair[0].name}\nGive ${pair[1].name} a disk that is at least as large.`
  // DRBD takes the larger size when the nodes connect, also below a mounted file system.
  if (other.sectorBytes !== own.sectorBytes)
    throw failure`${own.device} on ${pair[0].name} has sectors of ${own.sectorBytes} bytes, but ${other.device} on ${pair[1].name} has sectors of ${other.sectorBytes}, so writes could fail on one of them\nName disks with sectors of the same size; "lsblk --topology" shows it as LOG-SEC.`
}
