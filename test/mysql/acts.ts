/** What an administrator may do to a running pair. */

import { spawn } from 'node:child_process'
import { chance, pick, type Random } from '../../src/forecast/hosts/random.ts'
import { inNetwork } from '../hosts/place.ts'
import { changePassword, writePassword } from './administration.ts'
import { until } from './course.ts'
import type { Member } from './member.ts'
import { ownAccounts } from './member.ts'
import { isMysql } from './products.ts'
import { newServer, type Server } from './server.ts'
import { connectAsRoot } from './variations.ts'
import { fillDisk, makeRoom, serviceAddress, typeOk, type WholePair } from './wholePair.ts'

export interface Done {
  readonly what: string
  /** It is a fault: clients may have to wait for it. */
  readonly blocksClients?: boolean
  /** Its server needs a restart afterwards. */
  readonly spoils?: Member
  /** Called once, when the primary has moved or died, or when Tandem has refused the move. */
  end?(): Promise<unknown> | unknown
}

export interface Site {
  readonly pair: WholePair
  password: string
  /** A server outside the cluster. */
  third?: Server
}

/** A session that runs these statements, and stays. */
async function hold({ server }: Member, ...statements: readonly string[]): Promise<() => Promise<void>> {
  const session = await connectAsRoot(server)
  const [row] = await session.query('SELECT CONNECTION_ID() AS id')
  void (async () => {
    for (const statement of statements) await session.query(statement, [], 900_000)
  })().catch(() => undefined)
  return async () => {
    await server.run(`KILL ${row!['id']}`).catch(() => undefined) // Tandem or a crash may have ended it
    session.close()
  }
}

const backups: readonly (readonly string[])[] = [
  ['FLUSH TABLES WITH READ LOCK'],
  ['LOCK TABLES app.t READ'],
  ['START TRANSACTION WITH CONSISTENT SNAPSHOT', 'SELECT COUNT(*) FROM app.t'],
]

async function startThird({ testbed }: WholePair): Promise<Server> {
  const third = newServer(testbed.dir, 'third', 3, '10.77.0.200', 3306, (file, args) => {
    const [program, ...words] = inNetwork(testbed.lan, [file, ...args])
    return spawn(program!, words, { stdio: 'ignore' })
  })
  await third.start()
  return third
}

export const acts: Readonly<Record<string, (site: Site, random: Random) => Promise<Done>>> = {
  async backup({ pair: { replica } }, random) {
    if (chance(random, 0.7)) {
      const statements = pick(random, backups)
      return { what: `backup (${statements[0]})`, end: await hold(replica, ...statements) }
    }
    await replica.server.run('STOP SLAVE SQL_THREAD')
    return {
      what: 'backup (stopped applier)',
      end: () => replica.server.run('START SLAVE SQL_THREAD').catch(() => undefined),
    }
  },
  async password(site, random) {
    const { pair, password: old } = site
    const now = `secret-${Math.floor(random() * 1e6)}`
    site.password = now
    if (chance(random, 0.5)) {
      await changePassword(pair, old, now)
      return { what: 'password (by the manual)' }
    }
    await pair.primary.server.run(`ALTER USER ${ownAccounts.map(one => `${one} IDENTIFIED BY '${now}'`)}`)
    async function end(): Promise<void> {
      for (const one of pair.members) {
        writePassword(one, old, now)
        if (one.node.daemon !== undefined) await typeOk(pair, one.node.name, 'tandem reload')
      }
    }
    return { what: 'password (files later)', end }
  },
  async purge({ pair: { primary } }) {
    await primary.server.run('FLUSH LOCAL BINARY LOGS', 'PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY')
    return { what: 'purge' }
  },
  async longQuery({ pair }, random) {
    const role = pick(random, ['primary', 'replica'] as const)
    return { what: `long query on the ${role}`, end: await hold(pair[role], 'SELECT SLEEP(800) FROM app.t LIMIT 1') }
  },
  async ddl({ pair }) {
    return { what: 'DDL', end: await hold(pair.primary, 'ALTER TABLE app.t FORCE') }
  },
  async extraReplica(site, random) {
    const { primary } = site.pair
    site.third ??= await startThird(site.pair)
    const { third } = site
    const confirms = chance(random, 0.5)
    const position = await primary.server.value('SELECT @@gtid_binlog_pos')
    const reset = isMysql()
      ? (await third.value('SELECT @@version')).startsWith('8.0')
        ? 'RESET MASTER'
        : 'RESET BINARY LOGS AND GTIDS'
      : 'RESET MASTER'
    await third.force(
      reset,
      `SET GLOBAL ${isMysql() ? 'gtid_purged' : 'gtid_slave_pos'} = '${position}'`,
      `SET GLOBAL rpl_semi_sync_slave_enabled = ${confirms ? 'ON' : 'OFF'}`,
      `CHANGE MASTER TO MASTER_HOST = '${serviceAddress}', MASTER_USER = 'reader', MASTER_PASSWORD = 'looker-secret', MASTER_SSL = 1, ${isMysql() ? 'SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1' : 'MASTER_USE_GTID = slave_pos'}`,
      'START SLAVE IO_THREAD',
    )
    const dumps =
      "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' AND HOST LIKE '10.77.0.200%'"
    await until('the extra replica', async () => (await primary.server.value(dumps)) !== '0')
    return {
      what: `extra replica ${confirms ? 'with' : 'without'} semi-sync`,
      end: () => third.run('STOP SLAVE', 'RESET SLAVE ALL'),
    }
  },
  async fullDisk({ pair }, random) {
    const role = pick(random, ['primary', 'replica'] as const)
    const member = pair[role]
    fillDisk(pair, member)
    return { what: `full disk on the ${role}`, blocksClients: true, spoils: member, end: () => makeRoom(pair, member) }
  },
}
