/** Copies the files of MariaDB: mariadb-backup streams them from the host of the primary, into a folder in the datadir of this node. */

import { posix } from 'node:path'
import { AdvisedFailure, failIf, failure } from '../../../common/failure.ts'
import { printable } from '../../../common/untrustedText.ts'
import { shell } from '../../../system/shellScripts.ts'
import { withDatabaseOf } from '../pair/pair.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { lacksOf, lacksText } from '../server/privileges.ts'
import { quotedText, statementsFor } from '../sql/statements.ts'
import { isOfUsers, table } from '../sql/tables.ts'
import { type BackupHost, backupHostOf, type LocalLogin, lastWords, type RootShell, scriptOf } from './backupHost.ts'
import { isSameSeries, placedFiles, readsFilesOf, type Side, settingOf } from './fileLimits.ts'
import { isNearlyFull, newFolderName, noRoomLeft, removeFolder, whileReceiving } from './newFiles.ts'
import { type OwnServer, planRestart, restart } from './restart.ts'
import type { Copying, WayOrWhyNot } from './way.ts'

/** In the datadir, because that may be a file system of its own, and no other folder need belong to the server. */
export const newFolder = (own: Side): string => posix.join(settingOf(own, 'datadir'), newFolderName)

function loginTo({ pair: { settings } }: Copying, side: Side, { version, tls }: DatabaseState): LocalLogin {
  const files = tls === 'none' ? undefined : { ...settings.tls, ca: undefined }
  return {
    socket: side.node === settings.node ? settings.socket : settingOf(side, 'socket'),
    options: [`--user=${settings.user}`, ...statementsFor(version).tlsOptions(files)],
    password: settings.password ?? '',
  }
}

const keyFilesOf = (side: Side): string[] =>
  [
    settingOf(side, 'file_key_management_filename'),
    /^FILE:(.*)/.exec(settingOf(side, 'file_key_management_filekey'))?.[1],
  ].flatMap(path => (path ? posix.resolve(settingOf(side, 'datadir'), path) : []))

/** Installs mariadb-backup on the host, and sees that it suits the server. `tool` is its version, unless a dry run lacks it. */
async function prepareHost(copying: Copying, host: BackupHost, side: Side, login: LocalLogin, folders: string[] = []) {
  const { node } = side
  async function look() {
    const ran = await host.look({ login, keyFiles: keyFilesOf(side), folders })
    const all = (key: string): string[] => ran.stdout.match(new RegExp(`(?<=^${key} ).*`, 'gm')) ?? []
    if (ran.code !== 0) return { why: `mariadb-backup cannot work on ${node}: ${lastWords(ran)}` }
    if (all('id')[0] !== settingOf(side, 'server_id')) return { why: `the login to ${node} leads to another server` }
    if (all('closed').length > 0) return { why: `the server of ${node} cannot write to ${all('closed')[0]}` }
    return {
      tool: all('tool')[0],
      keys: all('key').join(),
      unread: all('unread'),
      untold: Number(all('untold')[0] ?? 0),
    }
  }
  const suits = (tool?: string): boolean => tool !== undefined && isSameSeries(tool, settingOf(side, 'version'))
  const first = await look()
  if (first.why !== undefined || suits(first.tool) || (copying.dryRun && first.tool === undefined)) return first
  copying.tell({ doing: `installing mariadb-backup on ${node}` })
  const installed = copying.dryRun ? undefined : await host.install()
  if (installed?.code) return { why: `mariadb-backup cannot be installed on ${node}: ${lastWords(installed)}` }
  const found = await look()
  if (found.why !== undefined || suits(found.tool)) return found
  return { why: `mariadb-backup on ${node} has version ${found.tool ?? 'none'}, which is not that of its server` }
}

export interface BackupTools {
  readonly here: RootShell
  /** Logs in to the host of the primary. */
  reach(node: string): Promise<BackupHost | { readonly why: string }>
}

export async function planBackup(
  copying: Copying,
  { here, reach }: BackupTools,
  server: OwnServer,
): Promise<WayOrWhyNot> {
  const { pair, sides, primary, room, tell } = copying
  const [from] = primary
  const needed = ['RELOAD', 'PROCESS', 'LOCK TABLES', 'BINLOG MONITOR']
  const missing = await withDatabaseOf(pair, from, session => lacksOf(session, needed))
  if (missing.length > 0) return { why: lacksText(pair.settings.user, from, missing) }
  const reached = await reach(from)
  if ('why' in reached) return reached
  const there = reached
  const login = loginTo(copying, sides.source, primary[1])
  const placed = [...new Set((await placedFiles(sides.source)).map(posix.dirname))]
  const ours = await prepareHost(copying, backupHostOf(here)!, sides.own, loginTo(copying, sides.own, copying.own), [
    ...foldersOf(sides.own),
    ...placed,
  ])
  if (ours.why !== undefined) return { why: ours.why }
  const theirs = await prepareHost(copying, there, sides.source, login)
  if (theirs.why !== undefined) return { why: theirs.why }
  if (ours.keys !== theirs.keys) return { why: `${from} and ${pair.node} have different keys for their encryption` }
  if (ours.tool && theirs.tool && !readsFilesOf(ours.tool, theirs.tool))
    return { why: `mariadb-backup has version ${theirs.tool} on ${from}, and only ${ours.tool} on ${pair.node}` }
  // A folder that it cannot read, such as lost+found, ends mariadb-backup. Its option takes no dots or blanks.
  const odd = theirs.unread.find(name => /[.\s]/.test(name))
  if (odd !== undefined) return { why: `the server of ${from} cannot read the folder ${printable(odd)} in its datadir` }
  const options = [
    ...login.options,
    ...(theirs.unread.length > 0 ? [`--databases-exclude=${theirs.unread.join(' ')}`] : []),
  ]
  const lacking = [...(theirs.tool ? [] : [from]), ...(ours.tool ? [] : [pair.node])].join(' and ')
  const { whyNot, isBeside } = room.forFiles(theirs.untold)
  if (whyNot !== undefined) return { why: whyNot }
  const [about, folder] = [room.fileBytes + theirs.untold, newFolder(sides.own)]
  const sending = { ...login, options }

  async function fill(isAgain = false): Promise<{ bytes: number; position: string }> {
    const before = await sides.source.select(tableFiles)
    const bytes = await receive(copying, here, server, there.send(sending), about)
    tell({ doing: 'applying what was written during the copy' })
    const position = await prepare(copying, here, server)
    const leftOut = await findLeftOut(copying, here, server, before)
    if (leftOut === undefined) return { bytes, position }
    const why = `mariadb-backup has left out the file ${printable(leftOut)} of ${from}, as it can after IMPORT TABLESPACE`
    if (isAgain || !(await makeCheckpoint(sides)))
      throw new AdvisedFailure(
        `${why}; type this command again after the next restart of that server, or now: tandem mysql reseed --dump`,
      )
    pair.host.note(`${why}; ${from} has made a checkpoint, and the copy begins again`)
    await removeFolder(here, server, folder)
    return fill(true)
  }

  return {
    how: `as files, with mariadb-backup${lacking && `, which it installs on ${lacking}`}`,
    isBeside,
    notice: await noticeOf(sides.source),
    async load(old) {
      if (!isBeside) {
        if (old.isWorthKeeping) await tryBackup(copying, there, sending, about)
        await old.empty()
      }
      const copied = await whileReceiving(pair, here, server, folder, async () => {
        const filled = await fill()
        if (isBeside) await old.giveUp()
        return filled
      })
      tell({ doing: `restarting ${server.unit} on the new files` })
      const moveIn = [folder, ...foldersOf(sides.own), ...dataFilesOf(sides.own)]
      await restart(pair, here, await planRestart(pair, server, { moveIn }))
      return copied
    },
  }
}

/** mariadb-backup locks the tables that have no log to repair a copy with. */
async function noticeOf({ node, select }: Side): Promise<string | undefined> {
  const [first, ...more] =
    await select(`SELECT CONCAT(${table}, ' (', ENGINE, ')') AS name FROM information_schema.TABLES
    WHERE ENGINE IN ('MyISAM', 'Aria', 'MRG_MyISAM', 'CSV', 'ARCHIVE') AND ${isOfUsers} ORDER BY DATA_LENGTH DESC`)
  const others = more.length === 0 ? '' : ` and ${more.length} more without transactions`
  return first && `writes to ${printable(first)}${others} on ${node} wait during the copy; those to InnoDB go on`
}

/** Only a whole run shows a damaged page, a file that cannot be read, and how much redo log comes meanwhile. */
async function tryBackup(
  { primary: [from], room, tell }: Copying,
  there: BackupHost,
  login: LocalLogin,
  about: number,
) {
  tell({ doing: `trying mariadb-backup on ${from}, before the old data make room` })
  const ran = await there.look({ login, keyFiles: [], folders: [], isTrial: true })
  if (ran.code !== 0) throw failure`mariadb-backup fails on ${from}: ${withAdvice(from, lastWords(ran))}`
  const sent = Number(/^sent (\d+)$/m.exec(ran.stdout)?.[1] ?? 0)
  // The rest is redo log, and more of that comes while the files travel over the network.
  failIf(room.forFiles(about - room.fileBytes + 3 * Math.max(0, sent - about)).whyNot)
}

/** The path is that in the copy, also for a table with DATA DIRECTORY. */
const tableFiles = `SELECT CONCAT(SPACE, ' ./', SUBSTRING_INDEX(FILENAME, '/', -2)) AS name
  FROM information_schema.INNODB_SYS_TABLESPACES WHERE FILENAME LIKE '%/%/%.ibd' AND FILENAME NOT LIKE '%/#sql%'`

/** A file that the primary has had from the beginning to the end of the copy, and that the copy lacks. */
async function findLeftOut(
  { sides }: Copying,
  here: RootShell,
  { account }: OwnServer,
  before: readonly string[],
): Promise<string | undefined> {
  const after = new Set(await sides.source.select(tableFiles))
  const list = scriptOf(account, 'cd "$1" && find . -name "*.ibd" -size +0', newFolder(sides.own))
  const ran = await here.run(list, { timeoutMs: 3_600_000 })
  if (ran.code !== 0) throw failure`the new files cannot be listed: ${lastWords(ran)}`
  const copied = new Set(ran.stdout.split('\n'))
  return before
    .filter(one => after.has(one))
    .map(one => one.replace(/^\d+ /, ''))
    .find(path => !copied.has(path))
}

/**
 * If the redo log has a DISCARD TABLESPACE since its last checkpoint, mariadb-backup takes that table for dropped, although it has
 * been imported since. A quiet server may make no checkpoint for days. False if the server is too old to make one by order.
 */
async function makeCheckpoint({ source }: Copying['sides']): Promise<boolean> {
  if (!source.variables.has('innodb_log_checkpoint_now')) return false
  await source.select('SET GLOBAL innodb_log_checkpoint_now = ON')
  return true
}

/** In the order of backup-move-in.sh. */
const foldersOf = (own: Side): string[] =>
  ['datadir', 'innodb_data_home_dir', 'innodb_log_group_home_dir', 'innodb_undo_directory', 'aria_log_dir_path'].map(
    name => posix.resolve(settingOf(own, 'datadir'), settingOf(own, name)),
  )

const dataFilesOf = (own: Side): string[] =>
  settingOf(own, 'innodb_data_file_path')
    .split(';')
    .flatMap(part => part.split(':')[0] || [])

/** Adds what to do, if mariadb-backup on `node` has failed for a known cause. */
export function withAdvice(node: string, said: string): string {
  if (/only able to copy log|overwritten|innodb_log_file_size/i.test(said))
    return `${said}. ${node} has overwritten its redo log before that was copied: choose a time with fewer writes, or raise it there with SET GLOBAL innodb_log_file_size, or add --dump to tandem mysql reseed`
  return /same space ID|previously opened tablespace/i.test(said)
    ? `${said}. One of these files is a copy of the other: on ${node}, move its folder out of the datadir`
    : said
}

async function receive(
  { pair, primary: [from], sides, tell }: Copying,
  here: RootShell,
  { account }: OwnServer,
  sender: ReturnType<BackupHost['send']>,
  about: number,
): Promise<number> {
  const receiver = here.stream!(scriptOf(account, shell('backup-receive'), newFolder(sides.own)))
  const datadir = settingOf(sides.own, 'datadir')
  let [done, isFull] = [0, false]
  sender.stdout.on('data', (data: Buffer) => {
    done += data.length
    tell({ doing: `copying the files of ${from}`, bytes: { done, about } })
    isFull ||= isNearlyFull(datadir)
    if (isFull) receiver.stop()
  })
  sender.stdout.pipe(receiver.stdin)
  receiver.stdout.resume()
  const received = await receiver.ended
  const isSent = sender.stdout.readableEnded
  if (!isSent) sender.stop()
  // The last file of the stream proves that it is whole, whatever has happened to the sender since.
  if (received.code === 0) return done
  if (isFull) throw noRoomLeft(pair.node, datadir)
  const sent = await sender.ended
  if (isSent && sent.code !== 0) throw failure`the copy has failed on ${from}: ${withAdvice(from, lastWords(sent))}`
  throw failure`the files of ${from} were not received: ${lastWords(received)}`
}

/** Returns the GTIDs of the copy. Those that mariadb-backup notes leave out each domain that another server has written last. */
async function prepare({ pair, primary: [from], sides }: Copying, here: RootShell, { account }: OwnServer) {
  const hasEvents = (await sides.source.select('SELECT 1 AS name FROM information_schema.EVENTS LIMIT 1')).length > 0
  const forEvents = hasEvents ? [`--aria-block-size=${settingOf(sides.own, 'aria_block_size')}`] : []
  const ran = await here.run(scriptOf(account, shell('backup-prepare'), newFolder(sides.own), ...forEvents), {
    timeoutMs: 24 * 3_600_000,
  })
  if (ran.code !== 0) throw failure`mariadb-backup cannot prepare the files of ${from}: ${lastWords(ran)}`
  const [file = '', offset = ''] = ran.stdout.trim().split('\t')
  const [position] = await sides.source.select(
    `SELECT CONCAT('at ', BINLOG_GTID_POS(${quotedText(posix.basename(file))}, ${Number(offset) || 0})) AS name`,
  )
  if (position?.startsWith('at ')) return position.slice(3)
  throw failure`${from} no longer has ${file}, the binary log that ${pair.node} needs after the copy; let it keep its logs longer`
}
