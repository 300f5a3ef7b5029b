/**
 * The usual settings and packages of the services, file by file, in a form that nodes can compare. `parts.ts` has all the rest. A file is known by a hash with the
 * key of the cluster, so nobody else can try passwords against it.
 */

import { createHash, createHmac } from 'node:crypto'
import { constants, type Stats } from 'node:fs'
import { lstat, readdir, readFile, readlink } from 'node:fs/promises'
import { basename, dirname, resolve } from 'node:path'
import type { Host } from '../agents/base/host.ts'
import { builtin } from '../agents/builtins.ts'
import { isWithin, mountOf } from '../agents/filesystem/line.ts'
import type { Installer } from '../common/packages.ts'
import {
  choiceIn,
  comparedIn,
  fileOfEachHost,
  isLeftOver,
  isStartConf,
  ofEachServer,
  packageListing,
  packagesOf,
  settingsOf,
  unitsOfAgent,
  versionsIn,
} from '../common/serviceFiles.ts'
import { type Group, isService, type Resource } from '../common/types.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { isPrintable } from '../common/untrustedText.ts'
import type { Settings } from '../config/settings.ts'
import { hasData, isStorage } from '../resources/safetyClass.ts'
import { followOwnLinks, inFolderOf, openHeld } from '../system/heldFiles.ts'
import { ownInstaller } from '../system/installAdvice.ts'

/**
 * Has `file PATH` with a hash, `package NAME` with a version, `key` with a hash of the key, and `choice PATH` with `choiceIn`. The same
 * items for the groups without data begin with `service `.
 */
export type Inventory = ReadonlyMap<string, string>

type Compared = Pick<Settings, 'groups' | 'operations' | 'keys' | 'self'>

/** Empty lines, comments, and the settings in which the two servers of a database must differ. */
const meaningless = /^\s*(#(?!include)|$|(server.id|report.host|auto.increment.offset|bind.address)\s*=)/

const mostFiles = 500
const mostBytes = 2 ** 20
const longestPath = 200
export const unreadable = 'unreadable'

export function unitsFor(resource: Resource, installer: Installer = ownInstaller() ?? 'apt'): readonly string[] {
  const { agent, args } = resource
  const implied = unitsOfAgent.get(agent)
  if (implied) return implied
  if (!isService(resource) || isStorage(resource)) return []
  const ours = builtin(agent)
  const unit = ours ? ours.service?.unitOf(agent, args, installer, () => true) : agent === 'systemd' ? args[0] : agent
  return unit === undefined ? [] : [unit.replace(/\.service$/, '')]
}

/** Only the groups with data that may run on all the nodes that have such a group: other nodes would lack their files. */
function groupsToCompare({ groups, self }: Compared): readonly Group[] {
  const own = groups.filter(group => hasData(group) && group.homes.length > 1 && group.homes.includes(self))
  const nodes = new Set(own.flatMap(({ homes }) => homes))
  return own.filter(({ homes }) => homes.length === nodes.size)
}

export const ofServices = 'service '

export const groupsWithoutData = ({ groups, self }: Compared): readonly Group[] =>
  groups.filter(group => !hasData(group) && group.homes.length > 1 && group.homes.includes(self))

export const hasServicesToCompare = (settings: Compared): boolean =>
  scopeOf(settings, groupsWithoutData(settings), ownInstaller() ?? 'apt').paths.length > 0

type Scope = ReturnType<typeof scopeOf>

const wordsOf = ({ operations }: Compared, { name }: Resource): readonly string[] => operations.get(name)?.compare ?? []

const comparedOf = (settings: Compared, { resources }: Group): readonly Resource[] =>
  resources.filter(resource => !wordsOf(settings, resource).includes('off'))

export const compareWordsOf = (settings: Compared, group: Group): string[] =>
  comparedOf(settings, group).flatMap(resource => wordsOf(settings, resource).map(word => word.replace(/\/+$/, '')))

export const unitsToCompare = (settings: Compared, group: Group, installer?: Installer): string[] =>
  comparedOf(settings, group).flatMap(resource => unitsFor(resource, installer))

/** What lies on a disk of the group, or in a kept folder, moves with it. */
export const movingFoldersOf = ({ resources }: Group): string[] =>
  resources.flatMap(
    one => mountOf(one)?.directory ?? (one.agent === 'keep' ? one.args[0]?.replace(/\/$/, '') : undefined) ?? [],
  )

function scopeOf(settings: Compared, groups: readonly Group[], installer: Installer) {
  const resources = groups.flatMap(group => group.resources)
  const units = groups.flatMap(group => unitsToCompare(settings, group, installer))
  const words = groups.flatMap(group => compareWordsOf(settings, group))
  return {
    paths: [...new Set([...settingsOf(units), ...words.flatMap(word => /^\??(\/.*)/.exec(word)?.[1] ?? [])])],
    leftOut: [...comparedIn(words).leftOut, ...groups.flatMap(movingFoldersOf)],
    startsAllClusters: units.includes('postgresql'),
    replicates: resources.some(({ agent }) => unitsOfAgent.has(agent)),
    patterns: [...new Set(packagesOf(units, installer).map(([pattern]) => pattern))],
  }
}

const nameIn = async (file: string, id: number): Promise<string | number> =>
  new RegExp(`^([^:\\n]+):[^:\\n]*:${id}:`, 'm').exec(await readFile(file, 'utf8'))?.[1] ?? id

/** Who may read a secret, by name, because the numbers may differ between the nodes. Of other files, only whether they can be run. */
export async function accessTo({ mode, uid, gid }: Stats): Promise<string> {
  if (mode & 0o004) return `${mode & 0o001}`
  return `${mode & 0o777} ${await nameIn('/etc/passwd', uid)} ${await nameIn('/etc/group', gid)}`
}

/** The account of a service may own its settings, and may have replaced the file since it was looked at. */
async function textOf(path: string): Promise<string> {
  const file = await openHeld(path, constants.O_RDONLY)
  try {
    return (await file.stat()).isFile() ? await file.readFile('latin1') : ''
  } finally {
    await file.close()
  }
}

/** What a file of settings means, without its comments. */
export async function meaningOf(path: string, facts: Stats, text?: string): Promise<string> {
  const lines = facts.size > mostBytes ? [`${facts.size}`] : (text ?? (await textOf(path))).split('\n')
  return `${path} ${await accessTo(facts)}\n${lines.filter(line => !meaningless.test(line)).join('\n')}`
}

/** Undefined without a key. */
export function hasherFor({ keys }: Compared): ((text: string) => string) | undefined {
  const secret = keys.secrets.get(keys.send)
  const key = secret && createHash('sha256').update('inventory of Tandem').update(secret).digest()
  return key && (text => createHmac('sha256', key).update(text).digest('base64url').slice(0, 8))
}

/** Returns a function that gives the versions of the packages which match some patterns; undefined if they are not known. */
export function versionsReader(host: Pick<Host, 'run'>) {
  let known: { readonly stamp: string; readonly versions: ReadonlyMap<string, string> } | undefined
  return async (patterns: readonly string[]): Promise<ReadonlyMap<string, string> | undefined> => {
    if (patterns.length === 0) return new Map()
    const stamp = `${await Promise.all(packageDatabases.map(stampOf))} ${patterns}`
    if (stamp === known?.stamp) return known.versions
    const [file = '', ...args] = [...packageListing[ownInstaller() ?? 'apt'], ...patterns]
    const ran = await host.run({ resource: 'inventory', action: 'ready', file, args, timeoutMs: 60_000 })
    if (ran.end.by === 'exit') known = { stamp, versions: versionsIn(ran.output) }
    return known?.versions
  }
}

/** Another link could lead to a file that the account which has made it may not read. */
const isOwnLink = (path: string): boolean => Boolean(unlessThrows(() => followOwnLinks(path)))

/** Changes whenever the file does. */
export const stampOf = (path: string): Promise<string | undefined> =>
  lstat(path).then(
    ({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`,
    () => undefined,
  )

export const packageDatabases = ['/var/lib/dpkg/status', '/var/lib/rpm/rpmdb.sqlite', '/var/lib/rpm/rpmdb.sqlite-wal']

/** Returns a function that takes the inventory. It reads again only what has changed. Empty if there is nothing to compare. */
export function inventoryReader(settings: Compared, host: Pick<Host, 'run'>): () => Promise<Inventory> {
  const installer = ownInstaller() ?? 'apt'
  const groups = groupsWithoutData(settings)
  const [ofData, others] = [groupsToCompare(settings), groups].map(some => scopeOf(settings, some, installer)) as [
    Scope,
    Scope,
  ]
  const rest = {
    ...others,
    leftOut: [...others.leftOut, ...ofData.leftOut, ...ofData.paths],
    patterns: others.patterns.filter(pattern => !ofData.patterns.includes(pattern)),
  }
  // Nodes that may run other groups have other files, so their keys differ.
  const names = groups
    .map(({ name }) => name)
    .sort()
    .join()
  const [readData, readRest] = [partReader(settings, host, ofData, ''), partReader(settings, host, rest, names)]
  return async () =>
    new Map([
      ...(await readData()),
      ...[...(await readRest())].map(([item, value]) => [`${ofServices}${item}`, value] as const),
    ])
}

function partReader(
  settings: Compared,
  host: Pick<Host, 'run'>,
  scope: Scope,
  about: string,
): () => Promise<Inventory> {
  const { paths, leftOut, replicates, patterns } = scope
  const hash = hasherFor(settings)!
  if (hash === undefined || paths.length === 0) return async () => new Map()
  const known = new Map<
    string,
    { readonly stamp: string | undefined; readonly hash: string; readonly choice: string | undefined }
  >()
  const versions = versionsReader(host)

  async function readOne(path: string, facts: Stats) {
    const stamp = await stampOf(path)
    const before = known.get(path)
    if (before && before.stamp === stamp) return before
    const text = facts.size > mostBytes ? '' : await textOf(path)
    const now = hash(await meaningOf(path, facts, text))
    const choice = choiceIn(path, Buffer.from(text, 'latin1').toString())
    const isFit = choice !== undefined && choice.length <= longestPath && isPrintable(choice)
    const found = { stamp, hash: now, choice: isFit ? choice : undefined }
    known.set(path, found)
    return found
  }

  /** It follows a link only within /etc, as to a renewed certificate. Another one could lead to a disk that hangs. */
  async function walk(path: string, into: Map<string, string>): Promise<void> {
    const isIgnored = isLeftOver(path) || basename(path) === fileOfEachHost || (replicates && ofEachServer.test(path))
    const isLeftOut = into.has(`file ${path}`) || isIgnored || leftOut.some(folder => isWithin(path, folder))
    if (isLeftOut || into.size > mostFiles || path.length > longestPath || !isPrintable(path)) return
    try {
      const facts = await lstat(path)
      if (facts.isSymbolicLink()) {
        const to = await readlink(path)
        into.set(`file ${path}`, hash(`link ${to}`))
        const target = resolve(dirname(path), to)
        if (/^\/etc\/(?!alternatives\/)/.test(target) && isOwnLink(path)) await walk(target, into)
      } else if (facts.isFile()) {
        const found = await readOne(path, facts)
        into.set(`file ${path}`, found.hash)
        if (found.choice !== undefined) into.set(`choice ${path}`, found.choice)
      } else if (facts.isDirectory()) {
        if (!paths.includes(path)) into.set(`file ${path}`, 'folder')
        for (const name of (await inFolderOf(`${path}/.`, held => readdir(held))).sort())
          await walk(`${path}/${name}`, into)
      }
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === undefined) into.set(`file ${path}`, hash('behind a link of an account'))
      else if (code !== 'ENOENT' && code !== 'ENOTDIR') into.set('key', unreadable)
    }
  }

  return async () => {
    const inventory = new Map([['key', hash(about)]])
    for (const path of paths) await walk(path, inventory)
    for (const [name, version] of (await versions(patterns)) ?? [])
      if (!leftOut.includes(name)) inventory.set(`package ${name}`, version)
    return inventory
  }
}

/** The choices of a node that apply to a group with a disk, by path. The servers of a database pair each have their own data. */
export function choicesIn(inventory: Inventory, settings: Compared, group: Group): ReadonlyMap<string, string> {
  const { paths, replicates, startsAllClusters } = scopeOf(
    settings,
    groupsToCompare({ ...settings, groups: [group] }),
    ownInstaller() ?? 'apt',
  )
  if (replicates || !group.resources.some(mountOf)) return new Map()
  const applies = (path: string): boolean =>
    paths.some(folder => isWithin(path, folder)) && (startsAllClusters || !isStartConf(path))
  return new Map(
    [...inventory].flatMap(([item, choice]) => {
      const path = /^choice (.+)$/.exec(item)?.[1]
      return path !== undefined && applies(path) && isPrintable(`${path}${choice}`) ? [[path, choice] as const] : []
    }),
  )
}
