/** What would make each way to copy fail, or leave a copy that this server cannot use. */
import { existsSync, type Stats, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { unlessThrows } from '../../../common/unlessThrows.ts'
import { printable } from '../../../common/untrustedText.ts'
import { megabytes } from '../../../system/progress.ts'
import type { Pair } from '../pair/pair.ts'
import { tryReplicationLogin, whyPasswordIsTooLong } from '../pair/replicationAccount.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { unsupported } from '../sql/statements.ts'
import { isMariadb, lackingPlugins, placedSizes, type Side, settingOf, whyNoKeyring } from './fileLimits.ts'
import { freeBytesIn } from './newFiles.ts'
import type { Copying } from './way.ts'

/** Why this server could not replicate from the primary after a copy; undefined if it could. */
export async function whyNoReplica(
  pair: Pair,
  own: DatabaseState,
  [from, source]: Copying['primary'],
): Promise<string | undefined> {
  const [setting] = [[pair.node, own] as const, [from, source] as const].flatMap(([name, { cannotReplicate }]) =>
    cannotReplicate === undefined ? [] : `${name}: ${cannotReplicate}`,
  )
  const same = ['server_id', 'server_uuid'].find(
    name => own.values.has(name) && own.values.get(name) === source.values.get(name),
  )
  const cure = same === 'server_id' ? 'write another one in my.cnf' : 'remove auto.cnf from the datadir'
  return (
    unsupported(own.version) ??
    setting ??
    (same && `${pair.node} has the same ${same} as ${from}, so it cannot replicate: ${cure}, and restart the server`) ??
    whyPasswordIsTooLong(pair.settings, own) ??
    (await tryReplicationLogin(pair, from))
  )
}

/** Why this server cannot take the databases of the primary; undefined if it can. */
export async function whyNotTaken({ source, own }: Copying['sides']): Promise<string | undefined> {
  const closing = [
    settingOf(own, 'innodb_read_only') === 'ON' && 'innodb_read_only',
    Number(settingOf(own, 'innodb_force_recovery')) > (isMariadb(own) ? 3 : 0) && 'innodb_force_recovery',
  ].find(Boolean)
  if (closing) return `the server of ${own.node} runs with ${closing}: remove that from my.cnf, and restart the server`
  return (
    (await whyNoKeyring(source, own)) ??
    (await whyNoPlugin(source, own)) ??
    (await whyNoFolder(source, own)) ??
    whyNoPlace(source, own)
  )
}

/** A dump would give the tables of a missing engine another one, and files would be unreadable. */
async function whyNoPlugin(source: Side, own: Side): Promise<string | undefined> {
  const comes = (library: string): boolean => existsSync(join(settingOf(own, 'plugin_dir'), basename(library)))
  const plugin = (await lackingPlugins(source, own)).find(({ library, isListed, isForFiles }) =>
    isListed ? !comes(library) : !isForFiles,
  )
  if (plugin === undefined) return undefined
  const { name, library } = plugin
  return `only ${source.node} loads the plugin ${name}, which its tables need: install ${library} on ${own.node}, and load it there too`
}

const isOpenTo = (owner: number | undefined, { uid, mode }: Stats): boolean => uid === owner || (mode & 0o022) !== 0

async function whyNoFolder(source: Side, own: Side): Promise<string | undefined> {
  const datadir = settingOf(own, 'datadir')
  const stat = (name: string) => unlessThrows(() => statSync(join(datadir, name)))
  const owner = stat('.')?.uid
  const taken = (await source.select('SELECT DISTINCT TABLE_SCHEMA AS name FROM information_schema.TABLES')).find(
    name => {
      const found = /^\w+$/.test(name) ? stat(name) : undefined
      return found !== undefined && (!found.isDirectory() || !isOpenTo(owner, found))
    },
  )
  return (
    taken &&
    `${join(datadir, taken)} on ${own.node} is not a folder of its server, but the database ${taken} needs that name: move it away`
  )
}

/** The nearest folder above `path` that exists. */
function existingAbove(path: string): { readonly folder: string; readonly found: Stats } {
  const folder = dirname(path)
  const found = folder === '/' ? statSync(folder) : unlessThrows(() => statSync(folder))
  return found === undefined ? existingAbove(folder) : { folder, found }
}

/** A table with DATA DIRECTORY goes to the same path, which may be on another disk. */
async function whyNoPlace(source: Side, own: Side): Promise<string | undefined> {
  const placesOf = async (side: Side) => (await placedSizes(side)).map(one => ({ ...one, ...existingAbove(one.path) }))
  const theirs = await placesOf(source)
  if (theirs.length === 0) return undefined
  const [ours, datadir] = [await placesOf(own), settingOf(own, 'datadir')]
  const owner = unlessThrows(() => statSync(datadir).uid)
  const known = ['innodb_data_home_dir', 'innodb_undo_directory', 'innodb_directories']
    .flatMap(name => settingOf(own, name).split(';'))
    .map(one => resolve(datadir, one))
  for (const { path, folder, found } of theirs) {
    const has = `${source.node} has a table in ${printable(path)}`
    if (!isOpenTo(owner, found))
      return `${has}, and the server of ${own.node} cannot write to ${printable(folder)}: make that folder for it`
    if (!isMariadb(own) && !known.some(one => path.startsWith(`${one}/`)))
      return `${has}: add its folder to innodb_directories on ${own.node}, and restart that server`
    const onDisk = (all: typeof theirs): number =>
      all.reduce((sum, one) => sum + (one.found.dev === found.dev ? one.bytes : 0), 0)
    const room = (freeBytesIn(folder) ?? Number.POSITIVE_INFINITY) + onDisk(ours)
    if (onDisk(theirs) > room)
      return `${has}. Such tables need ${megabytes(onDisk(theirs))}, and ${own.node} has room for ${megabytes(room)} in ${printable(folder)}: make room there`
  }
  return undefined
}
