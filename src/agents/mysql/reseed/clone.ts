/** Copies the files of MySQL with its clone plugin. The two servers do that between themselves, so it needs no login to a host. */
import { existsSync, statfsSync, statSync } from 'node:fs'
import { isIPv6 } from 'node:net'
import { join, resolve } from 'node:path'
import { failure } from '../../../common/failure.ts'
import { unlessThrows } from '../../../common/unlessThrows.ts'
import { pause } from '../../../system/clock.ts'
import { execute, type Pair, withDatabaseOf, withOwn } from '../pair/pair.ts'
import { withNextLogNumber } from '../server/logFiles.ts'
import { lacksOf, lacksText } from '../server/privileges.ts'
import { DatabaseError, ifDatabaseFails, type Session } from '../sql/session.ts'
import type { RootShell } from './backupHost.ts'
import { enabledEvents, installExtensions } from './dumpLimits.ts'
import { hasEncryption, type Side, settingOf } from './fileLimits.ts'
import { type OwnServer, planRestart, restart } from './restart.ts'
import type { Copying, WayOrWhyNot } from './way.ts'

export const cloneLibrary = 'mysql_clone.so'

const isLoaded = async (session: Session): Promise<boolean> =>
  (await session.query("SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone'")).length > 0

/** That needs no restart, and makes no transaction. */
async function installPlugin(session: Session): Promise<void> {
  if (await isLoaded(session)) return
  await execute(session, ['SET SESSION sql_log_bin=0'], ['INSTALL PLUGIN clone SONAME ?', cloneLibrary])
}

const overlayType = 0x794c7630

/**
 * The server renames this folder when it starts on the new files, and crashes if it cannot. overlayfs refuses that for a folder that
 * comes from the image of a container, and shows such a folder by its single link.
 */
function isRedoInImage(own: Side): boolean {
  const folder = resolve(settingOf(own, 'datadir'), settingOf(own, 'innodb_log_group_home_dir'), '#innodb_redo')
  return unlessThrows(() => statfsSync(folder).type === overlayType && statSync(folder).nlink === 1) === true
}

export async function planClone(
  copying: Copying,
  here: RootShell,
  server: OwnServer,
  about: number,
): Promise<WayOrWhyNot> {
  const { pair, session, sides, dryRun } = copying
  const [from, source] = copying.primary
  const { settings, node } = pair
  if (isIPv6(settings.addresses.get(from)!.host))
    return { why: `the clone plugin takes no IPv6 address; to use it, write a host name for ${from} in agents.ini` }
  if (source.tls === 'none' && (await hasEncryption(sides.source)))
    return { why: `the clone plugin copies encrypted tables only with TLS, which ${from} does not offer` }
  if (!(await isLoaded(session)) && !existsSync(join(settingOf(sides.own, 'plugin_dir'), cloneLibrary)))
    return { why: `${node} lacks ${cloneLibrary}, the clone plugin` }
  if (isRedoInImage(sides.own))
    return {
      why: `the datadir of ${node} comes from the image of a container, where the clone plugin cannot replace it`,
    }
  const missing = await lacksOf(session, ['CLONE_ADMIN', 'SHUTDOWN', 'INSERT'])
  if (missing.length > 0) return { why: lacksText(settings.user, node, missing) }
  const why = await withDatabaseOf(pair, from, async there => {
    const lacking = await lacksOf(there, ['BACKUP_ADMIN'])
    if (lacking.length > 0) return lacksText(settings.user, from, lacking)
    if (dryRun) return undefined
    return installPlugin(there).catch((error: unknown) => {
      if (!(error instanceof DatabaseError) || error.kind !== 'error') throw error
      return `the clone plugin cannot be installed on ${from}: ${error.message}`
    })
  })
  if (why !== undefined) return { why }
  return {
    how: 'as files, with the clone plugin',
    async load(empty) {
      await empty()
      await withDatabaseOf(pair, from, there => installExtensions(there, session, 'MySQL'))
      await installPlugin(session)
      // Events run as soon as the server starts, before Tandem can close it to them.
      if ((await sides.source.select(enabledEvents)).length > 0)
        await session.query('SET PERSIST_ONLY super_read_only=ON')
      const plan = await planRestart(pair, server)
      let bytes = 0
      await withNextLogNumber(pair, session, async () => {
        bytes = await clone(copying, about)
        copying.tell({ doing: `restarting ${server.unit} on the new files` })
        // The server ends by itself. Not each unit starts it again, and systemd ignores a start until it has reaped the process.
        while (/^mysqld/.test(pair.host.read(`/proc/${server.pid}/comm`) ?? '')) await pause(pair.host.clock, 100)
        await restart(pair, here, plan)
      })
      const [status] = await withOwn(pair, now => now.query(statusQuery).catch(ifDatabaseFails([], 'error')))
      if (status !== undefined && status['state'] !== 'Completed')
        throw failure`the server of ${node} has not taken the new files: ${status['why'] || status['state']}`
      return { bytes }
    },
  }
}

const statusQuery = 'SELECT STATE AS state, ERROR_MESSAGE AS why FROM performance_schema.clone_status'

/** The copy is whole, but no supervisor has promised to start the server again. */
const notRestarted = 3707

async function clone({ pair, session, primary: [from, source], tell }: Copying, about: number): Promise<number> {
  const { settings, host } = pair
  const { user, password = '', tls, addresses } = settings
  const { host: address, port } = addresses.get(from)!
  await execute(
    session,
    ['SET GLOBAL clone_valid_donor_list=?', `${address}:${port}`],
    ...(['ca', 'cert', 'key'] as const).flatMap(name =>
      tls?.[name] === undefined ? [] : [[`SET GLOBAL clone_ssl_${name}=?`, tls[name]] as const],
    ),
  )
  const statement = `CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? REQUIRE ${source.tls === 'none' ? 'NO ' : ''}SSL`
  const cloning = session.query(statement, [user, address, port, password], 14 * 24 * 3_600_000).catch(error => {
    if (!(error instanceof DatabaseError && error.errno === notRestarted)) throw error
  })
  let done = 0
  const ended = Promise.allSettled([cloning])
  while (!(await Promise.race([ended, pause(host.clock, 500)]))) {
    const [row] = await withOwn(pair, other =>
      other.query('SELECT SUM(DATA) AS bytes FROM performance_schema.clone_progress'),
    ).catch(ifDatabaseFails([]))
    done = Math.max(done, Number(row?.['bytes'] ?? 0))
    tell({ doing: `copying the files of ${from}`, bytes: { done, about } })
  }
  await cloning
  return Math.max(done, about)
}

/** The server goes on with a clone whose command has been killed, and would restart in the middle of the next one. */
export async function endFormerClone(pair: Pair): Promise<void> {
  const running = "SELECT ID AS id FROM information_schema.PROCESSLIST WHERE INFO LIKE 'CLONE INSTANCE%'"
  await withOwn(pair, async session => {
    for (let rows = await session.query(running); rows.length > 0; rows = await session.query(running)) {
      await session.query('KILL ?', [Number(rows[0]!['id'])])
      await pause(pair.host.clock, 200)
    }
  }).catch(ifDatabaseFails(undefined))
}
