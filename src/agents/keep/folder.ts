/** A kept folder: where its parts are, and which paths `keep` refuses. */
import { createHash } from 'node:crypto'
import { lstat, realpath } from 'node:fs/promises'
import { basename, dirname, join, normalize } from 'node:path'
import type { GroupName, NodeId } from '../../common/types.ts'
import type { BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import type { ResourceProblem } from '../base/results.ts'

export const usage = 'keep::FOLDER'

export interface Folder {
  readonly resource: string
  readonly group: GroupName
  readonly path: string
  /** The name of the folder in requests between nodes. A request contains no path. */
  readonly id: string
  /** The folder with the record and all other copies. It lies beside `path`, because a rename needs one file system. */
  readonly store: string
  /** The folder with the ssh key of this node and the host keys of the others. */
  readonly keyDir: string
  readonly self: NodeId
  /** The other nodes that may run the group. */
  readonly peers: readonly NodeId[]
}

/** A kept folder on a host. */
export interface Kept extends Folder {
  readonly host: Host
}

export const keyDirIn = (configDir: string): string => join(configDir, 'keep')

/** The next copy is written there. */
export const incomingOf = ({ store }: Folder): string => join(store, 'incoming')

/** The name of the daemon's socket for this folder. bin/keep-receive makes the same name. */
export const socketName = ({ id }: Folder): string => `keep-${id}.sock`

export function readFolder(args: readonly string[], context: BindContext): Folder | ResourceProblem {
  const { resource, group, node, homes = [], configDir } = context
  const [word = '', surplus] = args
  const path = word.replace(/(.)\/$/, '$1')
  if (surplus !== undefined || !/^\/[\w.@+/-]*$/.test(path) || normalize(path) !== path)
    return {
      problem: `${resource}: keep needs one absolute path of letters, digits and . _ - + @, without ".."; write ${usage}, as in keep::/srv/leases`,
    }
  if (belongsToHost(path, configDir)) return { problem: `${resource}: ${ofHost(path)}` }
  return {
    resource,
    group,
    path,
    id: createHash('sha256').update(path).digest('hex').slice(0, 16),
    store: join(dirname(path), `.${basename(path)}.keep`),
    keyDir: keyDirIn(configDir),
    self: node,
    peers: homes.filter(home => home !== node),
  }
}

/** Folders of the host. `keep` refuses them, but accepts their subfolders. */
const containers = /^\/([^/]*|home\/[^/]+|usr\/local|var\/(backups|cache|lib|local|log|mail|opt|spool|tmp))$/
/** Folders of the host of which no part may be kept. */
const systemFolders = [
  /^\/(bin|boot|dev|lib|lib32|lib64|proc|root|run|sbin|sys)\//,
  /^\/usr\/(?!local\/)|^\/usr\/local\/(bin|lib|sbin)\//,
  /^\/etc\/(alternatives|apt|cron[^/]*|default|ha\.d|init\.d|ld\.so\.conf\.d|modprobe\.d|netplan|network)\//,
  /^\/etc\/(pam\.d|profile\.d|rc.\.d|security|ssh|sudoers\.d|sysctl\.d|systemd|udev)\//,
  /^\/var\/(lock|run|log\/journal|lib\/(apt|dnf|dpkg|drbd|rpm|systemd|tandem))\//,
  /\/\.ssh\//,
]

const belongsToHost = (path: string, configDir: string): boolean =>
  containers.test(path) ||
  systemFolders.some(pattern => pattern.test(`${path}/`)) ||
  `${configDir}/`.startsWith(`${path}/`) ||
  path.startsWith(`${configDir}/`)

const ofHost = (path: string): string =>
  `${path} belongs to the host, and a copy from another node would damage it; name a folder that only the service uses, as in keep::/srv/leases`

/** Why the folder cannot be exchanged safely on this host; undefined if it can. The folder and its parents may be missing. */
export async function whyUnusable({ path, keyDir }: Folder): Promise<string | undefined> {
  const own = await lstat(path).catch(() => undefined)
  if (own?.isDirectory() === false)
    return `${path} is ${own.isSymbolicLink() ? 'a symbolic link' : 'not a folder'}; write the path of a real folder in haresources`
  let above = dirname(path)
  while ((await realpath(above).catch(() => undefined)) === undefined) above = dirname(above)
  const parent = await realpath(above)
  const real = join(parent, path.slice(above.length))
  if (belongsToHost(real, dirname(keyDir))) return ofHost(real)
  if (own !== undefined && own.dev !== (await lstat(parent)).dev)
    return `${path} is a mount point, which cannot be exchanged; write a folder below it in haresources`
  for (let at = parent; at !== '/'; at = dirname(at)) {
    const { uid, mode } = await lstat(at)
    const isShared = (mode & 0o022) !== 0 && (mode & 0o1000) === 0
    if (isShared || (uid !== 0 && uid !== process.getuid?.()))
      return `users other than root can change ${at}, and could redirect the copies that root writes there; keep ${at} as a whole, or move ${path} to /srv`
  }
  return undefined
}
