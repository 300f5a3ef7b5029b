/** Finds groups that mount one device. A file system that two nodes mount is destroyed; that holds for btrfs subvolumes too. */

import type { GroupName, Resource } from '../common/types.ts'
import type { GroupLine } from './conflicts.ts'
import type { Word } from './lines.ts'
import type { Diagnostics } from './problem.ts'

interface Mount {
  readonly row: GroupLine
  readonly word: Word
  readonly device: string
  readonly writes: boolean
}

/** For each line that must run on the same node as others: the names of all these groups, the leader first. */
export type Sharers = ReadonlyMap<GroupLine, readonly GroupName[]>

/** Each host gives these names to its disks in the order in which it finds them. */
const isNameOfHost = (device: string): boolean =>
  /^\/dev\/((sd|vd|xvd|hd)[a-z]+|nvme\d+n\d+|mmcblk\d+)(p?\d+)?$/.test(device)

/** Reports such groups. It is no error, because the release d90248b0 runs them. */
export function checkSharedDevices(rows: readonly GroupLine[], diagnostics: Diagnostics): Sharers {
  const sets = new Map<GroupLine, readonly GroupLine[]>()
  for (const mounts of Map.groupBy(rows.flatMap(mountsOf), mount => mount.device).values()) {
    if (!mounts.some(({ writes }) => writes)) continue
    for (const [at, mount] of mounts.entries()) {
      const earlier = mounts.slice(0, at)
      // Groups with different homes are meant to run apart, so /dev/sdb1 is probably another disk on each node.
      const same = earlier.find(({ row }) => row.home === mount.row.home || !isNameOfHost(mount.device))
      if (same) {
        reportShared(mount, same, diagnostics)
        const all = [...new Set([same.row, mount.row].flatMap(row => sets.get(row) ?? [row]))]
        for (const row of all) sets.set(row, all)
      } else if (earlier[0]) reportSameName(mount, earlier[0], diagnostics)
    }
  }
  return new Map([...sets].map(([row, all]) => [row, leaderFirst(all)]))
}

/** The arguments of the built-in agent, also for the OCF agent of the same name. Empty if the resource is no file system. */
function mountArguments({ agent, args }: Resource): readonly (string | undefined)[] {
  if (agent === 'Filesystem') return args
  if (agent !== 'ocf' || !/(^|:)Filesystem$/.test(args[0] ?? '')) return []
  const keys = ['device=', 'directory=', 'fstype=', 'options=']
  return keys.map(key => args.findLast(arg => arg.startsWith(key))?.slice(key.length))
}

/** One for each device of the line. */
function mountsOf(row: GroupLine): readonly Mount[] {
  const mounts = new Map<string, Mount>()
  for (const { word, resource } of row.placed) {
    const [written = '', , fstype = '', options = ''] = mountArguments(resource)
    if (!/^(\/dev\/(?!shm)|(PART)?(LABEL|UUID)=|-[LU])/.test(written) || /^(gfs2|ocfs2)$/.test(fstype)) continue
    const device = written
      .replace(/^-L/, 'LABEL=')
      .replace(/^-U/, 'UUID=')
      .replace(/^\/dev\/disk\/by-((?:part)?(?:label|uuid))\//, (_, kind: string) => `${kind.toUpperCase()}=`)
    const isReadOnly =
      /^(iso9660|squashfs|erofs|cramfs)$/.test(fstype) ||
      options.split(',').findLast(option => option === 'ro' || option === 'rw') === 'ro'
    if (!mounts.get(device)?.writes) mounts.set(device, { row, word, device, writes: !isReadOnly })
  }
  return [...mounts.values()]
}

/**
 * A group with an address leads, because it moves when the carrier is lost. Otherwise the names decide, and not the order of the
 * lines, which may differ between the nodes.
 */
function leaderFirst(rows: readonly GroupLine[]): readonly GroupName[] {
  const rank = ({ placed, name }: GroupLine): string => `${placed.some(({ address }) => address) ? 0 : 1}${name.text}`
  return rows.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1)).map(({ name }) => name.text as GroupName)
}

const reportShared = ({ word, device }: Mount, first: Mount, diagnostics: Diagnostics): void =>
  diagnostics.doubt('HA213', word, {
    text: `two groups mount "${device}"`,
    why: `line ${first.word.line} has it too; two nodes that mount it destroy it, so these groups start only on the same node`,
    fix: 'write all mounts of one device on one line',
  })

const reportSameName = ({ word, device, row }: Mount, first: Mount, diagnostics: Diagnostics): void =>
  diagnostics.warning('HA213', word, {
    text: `groups of ${first.row.home} and of ${row.home} mount "${device}"`,
    why: `line ${first.word.line} has it too; if that is the same disk on both nodes, they destroy it`,
    fix: 'if it is one disk, write all its mounts on one line; if each node has its own, name them by UUID=',
  })
