/** What a copy of files cannot do. `tandem setup` asks this too, so it needs no session, only the answers of the two servers. */
import { listed } from '../../../common/words.ts'
import { megabytes } from '../../../system/progress.ts'
import { flavourOf, isAtLeast } from '../sql/statements.ts'
import { isOfUsers, table } from '../sql/tables.ts'
import type { Select } from './dumpLimits.ts'

export interface Side {
  readonly node: string
  readonly variables: ReadonlyMap<string, string>
  readonly select: Select
}

export const settingOf = ({ variables }: Side, name: string): string => variables.get(name) ?? ''
export const isMariadb = (side: Side): boolean => flavourOf(settingOf(side, 'version')) === 'MariaDB'
const numbersOf = (version: string): number[] => version.split(/\D+/, 3).map(Number)
const seriesOf = (version: string): string => numbersOf(version).slice(0, 2).join('.')

/** Whether a MariaDB of version `reader` can take files that one of version `writer` has made. */
export const readsFilesOf = (reader: string, writer: string): boolean =>
  seriesOf(reader) === seriesOf(writer) && isAtLeast(reader, numbersOf(writer))

export const isSameSeries = (one: string, other: string): boolean => seriesOf(one) === seriesOf(other)

/** The clone plugin makes all other tables empty. mariadb-backup does that with MEMORY, and does not know the files of other engines. */
const copiedEngines = {
  MariaDB: ['InnoDB', 'Aria', 'MyISAM', 'MRG_MyISAM', 'CSV', 'ARCHIVE', 'BLACKHOLE', 'FEDERATED'],
  MySQL: ['InnoDB', 'BLACKHOLE', 'FEDERATED'],
}

/** The files fit only a server with the same values of these, or the clone plugin demands them. */
const alike = ['version_compile_machine', 'innodb_page_size', 'innodb_data_file_path', 'lower_case_table_names']
const alikeIn = {
  MariaDB: [...alike, 'aria_block_size', 'file_key_management_encryption_algorithm', 'file_key_management_filename'],
  MySQL: [...alike, 'version_compile_os', 'character_set_server', 'collation_server', 'character_set_filesystem'],
}

const activePlugins = (where: string): string =>
  `SELECT LOWER(PLUGIN_NAME) AS name FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE' AND ${where}`
const listedPlugins = 'SELECT LOWER(name) AS name FROM mysql.plugin'

const tablespaces = {
  MariaDB: `(SELECT FILENAME AS path, FILE_SIZE AS bytes FROM information_schema.INNODB_SYS_TABLESPACES
    WHERE NAME <> 'innodb_temporary') AS t`,
  MySQL: `(SELECT PATH AS path, FILE_SIZE AS bytes FROM information_schema.INNODB_TABLESPACES
    JOIN information_schema.INNODB_DATAFILES USING (SPACE) WHERE NAME <> 'innodb_temporary') AS t`,
}
const tablespacesOf = (side: Side): string => tablespaces[flavourOf(settingOf(side, 'version'))]

/** The files of the tables that were made with DATA DIRECTORY. */
export const placedFiles = (side: Side): Promise<readonly string[]> =>
  side.select(`SELECT path AS name FROM ${tablespacesOf(side)} WHERE path LIKE '/%.ibd'`)

/** MariaDB lists only the files that it has opened since its start. The question for their sizes opens all. */
const openTables = (side: Side): Promise<unknown> => tableBytes(side, 'TRUE')

/** As `placedFiles`, with their sizes. */
export async function placedSizes(side: Side): Promise<{ readonly path: string; readonly bytes: number }[]> {
  await openTables(side)
  const all = await side.select(
    `SELECT CONCAT(bytes, path) AS name FROM ${tablespacesOf(side)} WHERE path LIKE '/%.ibd'`,
  )
  return all.map(one => ({ path: one.replace(/^\d+/, ''), bytes: Number.parseInt(one, 10) }))
}

/** Only of MySQL. */
export const hasEncryption = async ({ select }: Side): Promise<boolean> =>
  (await select("SELECT 1 AS name FROM information_schema.INNODB_TABLESPACES WHERE ENCRYPTION = 'Y' LIMIT 1")).length >
  0

/** Without a keyring, MySQL can take encrypted tables in no way. */
export async function whyNoKeyring(source: Side, own: Side): Promise<string | undefined> {
  if (isMariadb(source) || !(await hasEncryption(source))) return undefined
  const component = "SELECT 1 FROM performance_schema.keyring_component_status WHERE STATUS_VALUE = 'Active'"
  // Without its performance schema, a server does not tell of a component.
  if (settingOf(own, 'performance_schema') !== 'ON') return undefined
  if ((await own.select(`${activePlugins("PLUGIN_TYPE = 'KEYRING'")} UNION ${component}`)).length > 0) return undefined
  return `${source.node} has encrypted tables, and the server of ${own.node} has no keyring: give it one of its own`
}

/** Why the files of this server cannot be copied to any other one; undefined if they can. */
export async function whyFilesStay(source: Side): Promise<string | undefined> {
  const { node, select } = source
  const flavour = flavourOf(settingOf(source, 'version'))
  const engines = copiedEngines[flavour].map(name => `'${name}'`).join()
  const [other] = await select(`SELECT CONCAT(${table}, ' has the engine ', ENGINE) AS name
    FROM information_schema.TABLES WHERE ENGINE NOT IN (${engines}) AND ${isOfUsers} LIMIT 1`)
  if (other !== undefined) return `the table ${other}, whose rows a copy of files would lack`
  if (flavour === 'MySQL') return undefined
  if (/\/|raw/.test(settingOf(source, 'innodb_data_file_path')))
    return `innodb_data_file_path on ${node} names other folders or devices`
  const [keys] = await select(activePlugins("PLUGIN_TYPE = 'ENCRYPTION' AND PLUGIN_NAME <> 'file_key_management'"))
  return (
    keys && `${node} gets its keys from the plugin ${keys}, so Tandem cannot see whether both servers have the same`
  )
}

/** Why the files of `source` cannot be copied to `own`; undefined if they can. */
export async function whyNoFiles(source: Side, own: Side): Promise<string | undefined> {
  const [theirs, ours] = [settingOf(source, 'version'), settingOf(own, 'version')]
  const isEqual = numbersOf(theirs).join() === numbersOf(ours).join()
  // Since 8.0.37, the clone plugin accepts each version of the same series.
  const clones = isEqual || (isSameSeries(ours, theirs) && [ours, theirs].every(one => isAtLeast(one, [8, 0, 37])))
  if (!(isMariadb(source) ? readsFilesOf(ours, theirs) : clones))
    return `${source.node} has version ${numbersOf(theirs).join('.')}, and ${own.node} has ${numbersOf(ours).join('.')}`
  const placed = !isMariadb(source) && (await placedFiles(source)).length > 0 ? ['innodb_directories'] : []
  const name = [...alikeIn[flavourOf(theirs)], ...placed].find(one => settingOf(source, one) !== settingOf(own, one))
  if (name !== undefined)
    return `${name} is "${settingOf(source, name)}" on ${source.node}, and "${settingOf(own, name)}" on ${own.node}`
  const small = [source, own].find(side => !isMariadb(side) && Number(settingOf(side, 'max_allowed_packet')) < 2 ** 21)
  if (small !== undefined) return `max_allowed_packet on ${small.node} is below the 2 MB that the clone plugin needs`
  return (await whyFilesStay(source)) ?? whyPluginsDiffer(source, own)
}

export interface LackingPlugin {
  readonly name: string
  readonly library: string
  /** It is in mysql.plugin, and so comes with the copy. */
  readonly isListed: boolean
  /** It unpacks pages, so a dump does without it. */
  readonly isForFiles: boolean
}

/** The plugins that the tables of `source` need, and that `own` has not loaded. */
export async function lackingPlugins(source: Side, own: Side): Promise<readonly LackingPlugin[]> {
  const loaded = await own.select(activePlugins('TRUE'))
  const theirs = await source.select(`SELECT CONCAT(LOWER(PLUGIN_NAME), ' ', PLUGIN_LIBRARY) AS name
    FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NOT NULL`)
  const lacking = theirs.map(one => one.split(' ')).filter(([name]) => !loaded.includes(name!))
  if (lacking.length === 0) return []
  const used = [
    ...(await source.select('SELECT DISTINCT LOWER(ENGINE) AS name FROM information_schema.TABLES')),
    ...(await source.select('SELECT DISTINCT LOWER(DATA_TYPE) AS name FROM information_schema.COLUMNS')),
  ]
  // Each page has the algorithm that was set when it was written.
  const packed = "SELECT 1 AS name FROM information_schema.TABLES WHERE CREATE_OPTIONS LIKE '%page_compressed%' LIMIT 1"
  const hasPacked = (await source.select(packed)).length > 0
  const encrypted = `SELECT 1 AS name FROM information_schema.TABLES WHERE CREATE_OPTIONS LIKE '%encrypted%=%yes%' LIMIT 1`
  if ((await source.select(encrypted)).length > 0)
    used.push(...(await source.select(activePlugins("PLUGIN_TYPE = 'ENCRYPTION'"))))
  const installed = await source.select(listedPlugins)
  return lacking
    .map(([name = '', library = '']) => ({
      name,
      library,
      isListed: installed.includes(name),
      isForFiles: name.startsWith('provider_'),
    }))
    .filter(({ name, isForFiles }) => (isForFiles ? hasPacked : used.includes(name)))
}

/** The copy replaces the list of installed plugins, and the server starts with it at once. */
async function whyPluginsDiffer(source: Side, own: Side): Promise<string | undefined> {
  const pluginsOf = async ({ select }: Side) => ({
    active: await select(activePlugins("PLUGIN_LIBRARY IS NOT NULL AND PLUGIN_NAME <> 'clone'")),
    listed: await select(listedPlugins),
  })
  const [theirs, ours] = [await pluginsOf(source), await pluginsOf(own)]
  const lost = ours.active.filter(name => ours.listed.includes(name) && !theirs.listed.includes(name))
  if (lost.length > 0) return `only ${own.node} has installed the plugin ${listed(lost)}, which it would lose`
  // The plugins of semi-sync have two sets of names, which exclude each other.
  const comes = (name: string): boolean => theirs.listed.includes(name) && !name.startsWith('rpl_semi_sync')
  const needed = isMariadb(source) ? (await lackingPlugins(source, own)).map(({ name }) => name) : theirs.active
  const lacking = needed.filter(name => !ours.active.includes(name) && !comes(name))
  return lacking.length === 0 ? undefined : `only ${source.node} loads the plugin ${listed(lacking)}`
}

const sumOf = async ({ select }: Side, what: string, from: string): Promise<number> =>
  Number((await select(`SELECT COALESCE(SUM(${what}), 0) AS name FROM ${from}`))[0] ?? 0)

const tableBytes = (side: Side, where: string): Promise<number> =>
  sumOf(side, 'DATA_LENGTH + INDEX_LENGTH', `information_schema.TABLES WHERE ${isOfUsers} AND ${where}`)

/** The tables of the server itself count too, such as mysql.slow_log. */
const otherBytes = (side: Side, where = 'TRUE'): Promise<number> =>
  sumOf(
    side,
    'DATA_LENGTH + INDEX_LENGTH',
    `information_schema.TABLES WHERE ENGINE NOT IN ('InnoDB', 'MEMORY') AND ${where}`,
  )

export interface Fit {
  /** Why the copy does not fit, even in the place of the old data. */
  readonly whyNot: string | undefined
  /** It fits beside them. */
  readonly isBeside: boolean
}

export interface Room {
  /** What the files of the source have, as far as its server tells. */
  readonly fileBytes: number
  readonly whyNoFiles: string | undefined
  readonly whyNoDump: string | undefined
  /** @param moreBytes beyond `fileBytes`. */
  forFiles(moreBytes: number): Fit
  /** The dump fits beside the old data, and then beside the tables that it fills. */
  readonly isDumpBeside: boolean
}

/** For the redo log that is written during the copy, and for the system tables. */
const spareBytes = 128 * 2 ** 20

/** If a copy beside the old data ends for lack of room, each new try would do the same. So that way needs a wider margin. */
const withMargin = (bytes: number): number => 1.2 * bytes + spareBytes

/** @param freeBytes in the datadir of `own`. Undefined: that is not known. */
export async function measureRoom(source: Side, own: Side, freeBytes: number | undefined): Promise<Room> {
  await Promise.all([source, own].map(openTables))
  const free = freeBytes ?? Number.POSITIVE_INFINITY
  const fileBytes = (await sumOf(source, 'bytes', tablespacesOf(source))) + (await otherBytes(source))
  const placedBytes = await sumOf(source, 'bytes', `${tablespacesOf(source)} WHERE path LIKE '/%.ibd'`)
  const ofUsers = `${tablespacesOf(own)} WHERE path LIKE './%/%.ibd' AND path NOT LIKE './mysql/%'`
  const room = free + (await sumOf(own, 'bytes', ofUsers)) + (await otherBytes(own, isOfUsers))
  const whyNot = (what: string, bytes: number): string | undefined =>
    bytes <= room
      ? undefined
      : `${what} about ${megabytes(bytes)}, and ${own.node} has room for ${megabytes(room)} in ${settingOf(own, 'datadir')}`
  // The clone plugin writes each file to its place. mariadb-backup unpacks all of them in one folder.
  const inDatadir = isMariadb(source) ? fileBytes : fileBytes - placedBytes
  const forFiles = (moreBytes: number): Fit => ({
    whyNot: whyNot(`the files of ${source.node} need`, inDatadir + moreBytes + spareBytes),
    isBeside: withMargin(inDatadir + moreBytes) <= free,
  })
  // A dump also fills the free pages of a shared tablespace.
  const shared = await sumOf(own, 'bytes', `${tablespacesOf(own)} WHERE path NOT LIKE '%.ibd'`)
  const rowBytes = await tableBytes(source, "ENGINE <> 'MEMORY'")
  // The statistics of a table can be older than its rows.
  const dumpBytes = withMargin(Math.max(rowBytes, fileBytes))
  return {
    fileBytes,
    forFiles,
    whyNoFiles: forFiles(0).whyNot,
    whyNoDump: whyNot(`the tables of ${source.node} need`, rowBytes - placedBytes - shared),
    isDumpBeside: freeBytes !== undefined && dumpBytes <= free && dumpBytes + inDatadir <= room,
  }
}
