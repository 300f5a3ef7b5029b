/** The files of the binary log and of the relay log of this node's server, which only a shell can reach. */
import { basename, dirname, join } from 'node:path'
import { shellWord } from '../../../common/shellWord.ts'
import { explain } from '../../../system/ran.ts'
import { accountWords, type RunRequest } from '../../../system/runner.ts'
import type { Host } from '../../base/host.ts'
import type { MysqlSettings } from '../config/settings.ts'
import type { Session } from '../sql/session.ts'
import { passwordEnvironment } from './clientPrograms.ts'
import type { Replica } from './databaseState.ts'

interface Site {
  readonly host: Pick<Host, 'run' | 'note'>
  readonly resource: string
  readonly settings: MysqlSettings
}

export const limitMs = 120_000

/**
 * The account of the server. It can change the files of the server and choose their names, so all work on them is done as that
 * account. It is known by the socket, because agents.ini names that path, and the server does not.
 */
export const serverAccount = ({ settings: { socket } }: Site): Pick<RunRequest, 'ownerOf'> => ({
  // A job that cleans /tmp may have removed the socket.
  ownerOf: /^(\/var)?\/tmp$/.test(dirname(socket)) ? [socket, '/var/lib/mysql'] : [socket],
})

/** Defines the shell function `as_server`, for a script of root. Its program does not get the password. */
export const asServer = (site: Site): string =>
  `as_server() { env -u MYSQL_PWD ${accountWords(serverAccount(site)).map(shellWord).join(' ')} "$@"; }\n`

/**
 * Returns why the script has failed, or undefined. It runs as root, and must reach the files of the server through `as_server`.
 * @param command its name in that message.
 */
export async function runScript(
  site: Site,
  command: string,
  script: string,
  args: readonly string[],
): Promise<string | undefined> {
  const { host, resource, settings } = site
  const ran = await host.run({
    resource,
    action: 'keep-errant',
    file: 'sh',
    args: ['-ec', `umask 077\n${asServer(site)}${script}`, 'sh', ...args],
    env: passwordEnvironment(settings),
    timeoutMs: limitMs,
  })
  return ran.ok ? undefined : explain({ ...ran, command })
}

const runAsServer = (
  site: Site,
  command: string,
  script: string,
  args: readonly string[],
): Promise<string | undefined> => runScript(site, command, `as_server sh -ec ${shellWord(script)} sh "$@"`, args)

/** Hard links need neither time nor room. A folder would count as a database. */
const link = `cd -- "$1"
for log in "$3".[0-9]*; do [ "$log" -ef "$2$log" ] || ln -- "$log" "$2$log"; done
sync .`

/** Gives each file of a log a second name, which the server does not delete. Returns why that has failed, or undefined. */
export const keepLog = (site: Site, base: string, prefix: string): Promise<string | undefined> =>
  runAsServer(site, 'ln', link, [dirname(base), prefix, basename(base)])

/** The path of the files of the relay log, without their number. MariaDB tells it only if my.cnf has `relay_log`. */
export async function findRelayLog(session: Session, { relayFile }: Replica): Promise<string> {
  const [row = {}] = await session.query('SELECT @@relay_log_basename AS base, @@datadir AS data, @@pid_file AS pid')
  if (row['base']) return String(row['base'])
  // A power loss can empty the file from which the server knows `relayFile`.
  const name = relayFile.replace(/\.\d+$/, '') || `${basename(String(row['pid'])).split('.')[0]}-relay-bin`
  return join(String(row['data']), name)
}

/** Keeps the relay log before an order deletes it. Returns a sentence on where it is, or why it is not kept. */
export const keepRelayLog = async (site: Site, session: Session, replica: Replica): Promise<string> =>
  keepByTime(site, await findRelayLog(session, replica), 'relay log')

export async function keepBinaryLog(site: Site, session: Session): Promise<string> {
  const [row] = await session.query('SELECT @@log_bin_basename AS base')
  return keepByTime(site, String(row?.['base']), 'binary log')
}

async function keepByTime(site: Site, base: string, what: string): Promise<string> {
  const prefix = `tandem-${new Date().toISOString().replace(/\W|\d+Z/g, '')}-`
  const failure = await keepLog(site, base, prefix)
  return failure === undefined
    ? `its ${what} is kept as ${join(dirname(base), prefix)}*`
    : `its ${what} could NOT be kept (${failure})`
}

/**
 * Runs statements that begin a new binary log. It would get the number 1, and overwrite its namesake in an archive. MariaDB takes no
 * number together with a history of GTIDs, but each server goes on after the highest number that it finds in the folder.
 */
export async function withNextLogNumber(site: Site, session: Session, reset: () => Promise<void>): Promise<void> {
  const [row] = await session.query('SELECT @@log_bin_basename AS base')
  const last = (await session.query('SHOW BINARY LOGS')).at(-1)
  // With one more zero, the server neither deletes this file nor needs its name.
  const marker = `${row?.['base']}.0${/\d+$/.exec(String(last?.['Log_name']))?.[0]}`
  const failure = await runAsServer(site, 'sh', 'set -C; rm -f -- "$1"; : >"$1"', [marker])
  if (failure !== undefined) site.host.note(`${site.resource}: the binary log begins again with number 1: ${failure}`)
  try {
    await reset()
  } finally {
    await runAsServer(site, 'rm', 'rm -f -- "$1"', [marker])
  }
}
