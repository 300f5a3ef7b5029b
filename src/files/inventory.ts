/**
 * The settings and packages of the services, in a form that nodes can compare. A file is known by a hash with the
 * key of the cluster, so nobody else can try passwords against it.
 */

import { createHash, createHmac } from 'node:crypto'
import { constants, type Stats } from 'node:fs'
import { lstat, readdir, readFile, readlink } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import type { Host } from '../agents/base/host.ts'
import { builtin } from '../agents/builtins.ts'
import { isWithin, mountOf } from '../agents/filesystem/line.ts'
import { type Advised, advise, toType } from '../common/advice.ts'
import type { Installer } from '../common/packages.ts'
import {
  choiceIn,
  fileOfEachHost,
  isStartConf,
  packageListing,
  packagesOf,
  settingsOf,
  unitsOfAgent,
  versionsIn,
} from '../common/serviceFiles.ts'
import { shellWord } from '../common/shellWord.ts'
import { type Group, isService, type NodeId, type Resource } from '../common/types.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { isPrintable, isShellSafe } from '../common/untrustedText.ts'
import { writableByOthers } from '../config/permissions.ts'
import type { Settings } from '../config/settings.ts'
import { hasData, isStorage } from '../resources/safetyClass.ts'
import { followOwnLinks, inFolderOf, openHeld } from '../system/heldFiles.ts'
import { ownInstaller } from '../system/installAdvice.ts'

/**
 * Has `file PATH` with a hash, `package NAME` with a version, `key` with a hash of the key, `choice PATH` with `choiceIn`, and
 * `account FOLDER` with the owner of each topmost folder that is not root's. The same items for the groups without data begin with
 * `service `.
 */
export type Inventory = ReadonlyMap<string, string>

type Compared = Pick<Settings, 'groups' | 'operations' | 'keys' | 'self'>

/** Copies that editors, packages and `tandem setup` leave, and the file that each host has for itself. */
const ignored = new RegExp(
  String.raw`(~|\.(old|bak|orig|swp|rpm(new|save)|(dpkg|ucf)-\w+|before-tandem-[\w.]+)|/${fileOfEachHost})$`,
)
/** Setup writes it for each server of a replicating pair. */
const ofEachServer = /\/(zz-)?tandem\.cnf$/
/** Empty lines, comments, and the settings in which the two servers of a database must differ. */
const meaningless = /^\s*(#(?!include)|$|(server.id|report.host|auto.increment.offset|bind.address)\s*=)/

const mostFiles = 500
const mostBytes = 2 ** 20
const longestPath = 200
const unreadable = 'unreadable'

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

const ofServices = 'service '

export const groupsWithoutData = ({ groups, self }: Compared): readonly Group[] =>
  groups.filter(group => !hasData(group) && group.homes.length > 1 && group.homes.includes(self))

export const hasServicesToCompare = (settings: Compared): boolean =>
  scopeOf(settings, groupsWithoutData(settings), ownInstaller() ?? 'apt').paths.length > 0

type Scope = ReturnType<typeof scopeOf>

function scopeOf(settings: Compared, groups: readonly Group[], installer: Installer) {
  const resources = groups.flatMap(group => group.resources)
  const wordsOf = ({ name }: Resource): readonly string[] => settings.operations.get(name)?.compare ?? []
  const chosen = resources.filter(resource => !wordsOf(resource).includes('off'))
  const units = chosen.flatMap(resource => unitsFor(resource, installer))
  const words = chosen.flatMap(wordsOf).map(word => word.replace(/\/+$/, ''))
  const named = words.flatMap(word => /^\??(\/.*)/.exec(word)?.[1] ?? [])
  return {
    paths: [...new Set([...settingsOf(units), ...named])],
    named,
    marked: words.flatMap(word => (word.startsWith('?') ? word.slice(1) : [])),
    // What lies on a disk of the group moves with it.
    leftOut: [
      ...words.flatMap(word => (word.startsWith('!') ? word.slice(1) : [])),
      ...resources.flatMap(resource => mountOf(resource)?.directory ?? []),
    ],
    startsAllClusters: units.includes('postgresql'),
    replicates: resources.some(({ agent }) => unitsOfAgent.has(agent)),
    patterns: [...new Set(packagesOf(units, installer).map(([pattern]) => pattern))],
  }
}

const nameIn = async (file: string, id: number): Promise<string | number> =>
  new RegExp(`^([^:\\n]+):[^:\\n]*:${id}:`, 'm').exec(await readFile(file, 'utf8'))?.[1] ?? id

/** The account that can replace this path. */
function accountAbove(inventory: Inventory, path: string): string | undefined {
  const folder = dirname(path)
  return inventory.get(`account ${folder}`) ?? (folder === path ? undefined : accountAbove(inventory, folder))
}

/** An account can change a compared file, and so may have made setup write any path into `compare`. */
const chosen = 'chosen'

const isOfAccount = (facts: Stats): boolean =>
  !facts.isSymbolicLink() &&
  writableByOthers([{ ...facts, path: '', uid: facts.uid === process.geteuid?.() ? 0 : facts.uid }]).length > 0

async function noteAccount(folder: string, into: Map<string, string>): Promise<void> {
  const { uid } = await lstat(folder)
  if (uid !== 0 && uid !== process.geteuid?.() && accountAbove(into, folder) === undefined)
    into.set(`account ${folder}`, `${await nameIn('/etc/passwd', uid)}`)
}

/** Who may read a secret, by name, because the numbers may differ between the nodes. Of other files, only whether they can be run. */
async function accessTo({ mode, uid, gid }: Stats): Promise<string> {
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

/** Another link could lead to a file that the account which has made it may not read. */
const isOwnLink = (path: string): boolean => Boolean(unlessThrows(() => followOwnLinks(path)))

/** Changes whenever the file does. */
export const stampOf = (path: string): Promise<string | undefined> =>
  lstat(path).then(
    ({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`,
    () => undefined,
  )

const packageDatabases = ['/var/lib/dpkg/status', '/var/lib/rpm/rpmdb.sqlite', '/var/lib/rpm/rpmdb.sqlite-wal']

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
  const installer = ownInstaller() ?? 'apt'
  const { paths, leftOut, replicates, patterns } = scope
  const secret = settings.keys.secrets.get(settings.keys.send)
  if (secret === undefined || paths.length === 0) return async () => new Map()
  const key = createHash('sha256').update('inventory of Tandem').update(secret).digest()
  const hash = (text: string): string => createHmac('sha256', key).update(text).digest('base64url').slice(0, 8)
  const known = new Map<
    string,
    { readonly stamp: string | undefined; readonly hash: string; readonly choice: string | undefined }
  >()
  let packages = { stamp: '', versions: new Map<string, string>() }

  async function readOne(path: string, facts: Stats) {
    const stamp = await stampOf(path)
    const before = known.get(path)
    if (before && before.stamp === stamp) return before
    const lines = facts.size > mostBytes ? [`${facts.size}`] : (await textOf(path)).split('\n')
    const now = hash(`${path} ${await accessTo(facts)}\n${lines.filter(line => !meaningless.test(line)).join('\n')}`)
    const choice = choiceIn(path, Buffer.from(lines.join('\n'), 'latin1').toString())
    const isFit = choice !== undefined && choice.length <= longestPath && isPrintable(choice)
    const found = { stamp, hash: now, choice: isFit ? choice : undefined }
    known.set(path, found)
    return found
  }

  /** It follows a link only within /etc, as to a renewed certificate. Another one could lead to a disk that hangs. */
  async function walk(path: string, into: Map<string, string>): Promise<void> {
    const isIgnored = ignored.test(path) || (replicates && ofEachServer.test(path))
    const isLeftOut = into.has(`file ${path}`) || isIgnored || leftOut.some(folder => isWithin(path, folder))
    if (isLeftOut || into.size > mostFiles || path.length > longestPath || !isPrintable(path)) return
    try {
      if (paths.includes(path)) await noteAccount(dirname(path), into)
      const facts = await lstat(path)
      if (isOfAccount(facts)) into.set(chosen, '')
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
        await noteAccount(path, into)
        for (const name of (await inFolderOf(`${path}/.`, held => readdir(held))).sort())
          await walk(`${path}/${name}`, into)
      }
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === undefined) into.set(`file ${path}`, hash('behind a link of an account'))
      else if (code !== 'ENOENT' && code !== 'ENOTDIR') into.set('key', unreadable)
    }
  }

  async function versions(): Promise<ReadonlyMap<string, string>> {
    const stamp = (await Promise.all(packageDatabases.map(stampOf))).join()
    if (stamp === packages.stamp || patterns.length === 0) return packages.versions
    const [file = '', ...args] = [...packageListing[installer], ...patterns]
    const ran = await host.run({ resource: 'inventory', action: 'ready', file, args, timeoutMs: 60_000 })
    if (ran.end.by === 'exit') packages = { stamp, versions: versionsIn(ran.output) }
    return packages.versions
  }

  return async () => {
    const inventory = new Map([['key', hash(about)]])
    for (const path of paths) await walk(path, inventory)
    const isOpen = inventory.delete(chosen) || inventory.keys().some(item => item.startsWith('account '))
    for (const path of isOpen ? scope.named : scope.marked) inventory.set(`${chosen} ${path}`, '')
    for (const [name, version] of await versions()) inventory.set(`package ${name}`, version)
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

export interface NodeInventory {
  readonly node: NodeId | string
  readonly inventory: Inventory
}

export type HostDifference = Advised & { readonly text: string }

/** What would be different after a move. Nothing can be said while the nodes sign with different keys. */
export const differencesOf = (first: NodeInventory, second: NodeInventory): readonly HostDifference[] => [
  ...differencesInPart(first, second),
  ...differencesInPart(servicesOf(first), servicesOf(second)),
]

const servicesOf = ({ node, inventory }: NodeInventory): NodeInventory => ({
  node,
  inventory: new Map(
    [...inventory].flatMap(([item, value]) =>
      item.startsWith(ofServices) ? [[item.slice(ofServices.length), value] as const] : [],
    ),
  ),
})

function differencesInPart(first: NodeInventory, second: NodeInventory): readonly HostDifference[] {
  const key = first.inventory.get('key')
  if (key === undefined || key === unreadable || key !== second.inventory.get('key')) return []
  const items = [...new Set([...first.inventory.keys(), ...second.inventory.keys()])].sort()
  return items.flatMap(item => {
    const [, kind, name = ''] = /^(file|package) (.+)$/.exec(item) ?? []
    const [own, other] = [first.inventory.get(item), second.inventory.get(item)]
    if (kind === undefined || own === other || !isPrintable(`${name}${own}${other}`)) return []
    const [from, to] = own === undefined ? [second.node, first.node] : [first.node, second.node]
    const isMissing = own === undefined || other === undefined
    if (kind === 'package')
      return {
        text: isMissing
          ? `package ${name} is installed on ${from} but not on ${to}`
          : `package ${name} has version ${own} on ${from} and ${other} on ${to}`,
        ...advise(isMissing ? `install it on ${to}, or remove it on ${from}` : 'install the same version on both'),
      }
    const parent = [first, second].map(({ inventory }) => inventory.has(`file ${dirname(name)}`))
    if (isMissing && parent[0] !== parent[1]) return [] // the folder is named
    // systemd makes a unit for each folder of a PostgreSQL cluster.
    const isOfSystemd = name.startsWith('/etc/systemd/') || (own ?? other) === 'folder'
    // In its own folder, an account could redirect a copy by root.
    const account = accountAbove(first.inventory, name) ?? accountAbove(second.inventory, name)
    const tar = account !== undefined && isShellSafe(account) ? `runuser -u ${account} -- tar` : 'tar'
    const isChosen = [first, second].some(({ inventory }) =>
      inventory.keys().some(one => one.startsWith(`${chosen} `) && isWithin(name, one.slice(chosen.length + 1))),
    )
    const unpack = isOfSystemd ? `'${tar} -xPf - && systemctl daemon-reload'` : `${tar} -xPf -`
    const copy = `${tar} -cPf - ${shellWord(name)} | ssh ${shellWord(to)} ${unpack}`
    return {
      text: isMissing ? `${name} exists on ${from} but not on ${to}` : `${name} differs between ${from} and ${to}`,
      ...(isChosen && tar === 'tar'
        ? advise('an account may have chosen that path, so make it equal only if you know that the service needs it')
        : advise(toType(`if the file of ${from} is the right one`, copy, from))),
    }
  })
}
