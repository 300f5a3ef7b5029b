/** The folders of an application outside /etc and its packages, and whether its clients can write to them. */

import { unitsOf } from '../../common/serviceFiles.ts'
import { shellWord } from '../../common/shellWord.ts'
import { type Account, isPerson } from './accounts.ts'
import { type DataFolders, isWithin, nameOnDisk } from './folders.ts'
import type { Machine } from './machine.ts'
import { type Candidate, renewed, type Scope } from './places.ts'
import { shell } from './shell.ts'
import { endless, printedLines, rowsOf } from './steps.ts'

export interface OwnFolder {
  readonly path: string
  /** No account but root has chosen it. */
  readonly byRoot: boolean
  /** Only deployments change it, or the renewal of a certificate. Otherwise clients can write to it. */
  readonly isDeployed: boolean
  /** A process has a file there open for writing, so a copy of it would be torn. */
  readonly isOpen: boolean
  /** It has a site or a program. */
  readonly isCode: boolean
  /** It has at most one first page. */
  readonly isBare: boolean
  readonly files: number
  readonly bytes: number
}

interface Looked extends Candidate {
  readonly owners: readonly string[]
  readonly writers: readonly string[]
  /** The groups that may write there; `*` stands for all. */
  readonly shared: readonly string[]
  readonly size: readonly number[]
}

export async function lookAt(
  { remote }: Machine,
  folders: readonly Candidate[],
  leftOut: readonly string[],
  depth = 64,
): Promise<Looked[]> {
  if (folders.length === 0) return []
  const args = [`${depth}`, leftOut.join('\n'), ...folders.map(({ path }) => path)]
  const lines = await printedLines(remote, shell('look-at-folders'), args, endless)
  return folders.map(folder => {
    const of = (key: string): string[] =>
      rowsOf(lines, key).flatMap(([path, ...values]) => (path === folder.path ? values : []))
    return { ...folder, owners: of('owner'), writers: of('writer'), shared: of('shared'), size: of('size').map(Number) }
  })
}

/** Empty for a folder that the group can do without, such as one in which a package keeps its own notes. */
export function judge(
  { path, as, account, writers, shared, size: [files = 0, bytes = 0, pages = 0] }: Looked,
  { units, added }: Scope,
  users: readonly Account[],
  isRoot: boolean,
  open: readonly string[],
): OwnFolder[] {
  if (account !== undefined && !users.some(({ name }) => name === account)) return []
  const isOpen = open.some(file => isWithin(file, path))
  const isInVar = /^\/var\/(lib|spool)\//.test(path)
  const mayWrite =
    writers.some(uid => isRoot || !isPerson({ uid: Number(uid) }) || users.some(user => `${user.uid}` === uid)) ||
    shared.some(
      gid => isRoot || gid === '*' || users.some(user => user.uid !== 0 && user.gids.includes(Number(gid))),
    ) ||
    (isRoot && as === undefined && !isInVar)
  const onlyReads = units.every(unit => unitsOf.reading.test(unit)) || added.includes(path) || renewed.includes(path)
  const isDeployed = !isOpen && (onlyReads || (as !== 'state' && !mayWrite))
  if (isDeployed && as !== 'code' && isInVar) return []
  return [
    {
      path,
      byRoot: account === undefined,
      isDeployed,
      isOpen,
      isCode: as === 'code',
      isBare: pages === 0,
      files,
      bytes,
    },
  ]
}

/**
 * Scripts for the new disk, which is $1. PHP and most own programs confirm an upload before it is on disk, and a crash would lose it. With
 * the attribute S, which new files inherit, each write waits for the disk. A service that keeps its files open, a mail server and Samba
 * decide that themselves.
 * @param data the folders of databases.
 */
export function writtenAtOnce(
  units: readonly string[],
  written: readonly Pick<OwnFolder, 'path' | 'isOpen'>[],
  { mount, linked }: Pick<DataFolders, 'mount' | 'linked'>,
  data: readonly string[],
): string[] {
  if (units.some(unit => unitsOf.mail.test(unit) || unitsOf.samba.test(unit))) return []
  const onDisk = (path: string): string => {
    const link = linked.find(folder => isWithin(path, folder))
    return link === undefined ? path.slice(mount.length) : `/${nameOnDisk(link)}${path.slice(link.length)}`
  }
  const word = (path: string): string => `"$1"${shellWord(onDisk(path))}`
  return written
    .filter(({ path, isOpen }) => !isOpen && [mount, ...linked].some(folder => isWithin(path, folder)))
    .map(({ path }) => {
      const others = [...linked, ...data].filter(other => !isWithin(path, other))
      const pruned = others.map(other => `-path ${word(other)} -prune -o `).join('')
      // The service is stopped meanwhile, and an old file is seldom written again.
      return `find ${word(path)} -xdev ${pruned}\\( -type d -o -type f -mtime -30 \\) -exec chattr +S {} +`
    })
}
