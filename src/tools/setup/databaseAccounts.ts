/** Tandem's accounts in a pair of databases: each only for a host that uses it, and with the privileges that it needs from there. */

import { createHash } from 'node:crypto'
import type { MysqlSettings } from '../../agents/mysql/config/settings.ts'
import { halfMadeTable } from '../../agents/mysql/reseed/losses.ts'
import { flavourOf, quotedText } from '../../agents/mysql/sql/statements.ts'
import { allInOrder } from '../../common/failure.ts'
import { canonical } from '../../common/hostNetwork.ts'
import type { Remote } from '../../remote/remote.ts'
import { query, type RunningServer } from './mariadb.ts'
import type { Pair } from './networks.ts'
import { printedLines } from './steps.ts'

type OfAccounts = Readonly<Record<'own' | 'replication', string>>

export const usualUsers: OfAccounts = { own: 'tandem', replication: 'tandem_repl' }

/** `users`: the names of the accounts, if a person has chosen them. */
export type Passwords = OfAccounts & { readonly users?: OfAccounts }

export const passwordsIn = ({
  user,
  password = '',
  replicationUser,
  replicationPassword,
}: MysqlSettings): Passwords => ({
  own: password,
  replication: replicationPassword,
  users: { own: user, replication: replicationUser },
})

export interface Account {
  readonly user: string
  readonly host: string
  /** `X509`: a certificate that the server trusts. */
  readonly requires: 'X509' | 'SSL' | 'NONE'
}

/** @param addresses of the two databases. A connection between them may come from another address of the same host. */
export async function hostsOf(pair: Pair, addresses: readonly string[]): Promise<string[]> {
  const source = `ip -o route get "$1" | sed -n 's/.* src \\([^ ]*\\).*/\\1/p'`
  const sources = await allInOrder(pair.map(({ remote }, at) => printedLines(remote, source, [addresses[1 - at]!])))
  return [...new Set([...addresses, ...sources.flat()].map(canonical))]
}

/** Both servers have all of them, because a new copy brings the accounts of its source. */
export const wantedAccounts = (
  { users = usualUsers }: Passwords,
  hosts: readonly string[],
  requires: Account['requires'],
): Account[] => [
  { user: users.own, host: 'localhost', requires: 'NONE' },
  ...[...new Set(Object.values(users))].flatMap(user => hosts.map(host => ({ user, host, requires }))),
]

export async function readAccounts(remote: Remote, { users = usualUsers }: Passwords): Promise<Account[]> {
  const names = Object.values(users).map(quotedText).join()
  const rows = await query(remote, `SELECT User, Host, ssl_type FROM mysql.user WHERE User IN (${names})`)
  return rows.map(row => {
    const [user = '', host = '', type = ''] = row.split('\t')
    return { user, host, requires: type === '' ? 'NONE' : type === 'ANY' ? 'SSL' : 'X509' }
  })
}

export const accountName = ({ user, host }: Pick<Account, 'user' | 'host'>): string =>
  `${quotedText(user)}@${quotedText(host)}`

/**
 * Over the network, Tandem reads the state and the data for a copy, and changes roles if the socket file is gone. It writes no row, no
 * file and no account. Each server gets those of these names that it knows.
 */
const overNetwork = [
  ...['SELECT', 'SHOW DATABASES', 'SHOW VIEW', 'SHOW CREATE ROUTINE', 'SHOW_ROUTINE', 'EXECUTE', 'TRIGGER', 'EVENT'],
  ...['LOCK TABLES', 'RELOAD', 'PROCESS', 'SUPER', 'REPLICATION CLIENT', 'BINLOG MONITOR', 'SLAVE MONITOR'],
  ...['READ_ONLY ADMIN', 'CONNECTION ADMIN', 'BINLOG ADMIN', 'REPLICATION MASTER ADMIN', 'REPLICATION SLAVE ADMIN'],
  ...['SET USER', 'SET_USER_ID', 'SET_ANY_DEFINER', 'SYSTEM_USER', 'SYSTEM_VARIABLES_ADMIN', 'CONNECTION_ADMIN'],
  ...['REPLICATION_SLAVE_ADMIN', 'PERSIST_RO_VARIABLES_ADMIN', 'BACKUP_ADMIN', 'XA_RECOVER_ADMIN', 'REPLICATION SLAVE'],
]

const sha1 = (data: Buffer): Buffer => createHash('sha1').update(data).digest()

/** MariaDB writes the statement into its binary log as it is. It takes a hash, unless a plugin must judge the password. */
function identified({ variables }: Pick<RunningServer, 'variables'>, password: string): string {
  const isJudged = [...variables.keys()].some(name => /^(simple_password|cracklib_password|password_reuse)/.test(name))
  return flavourOf(variables.get('version') ?? '') === 'MySQL' || isJudged || password === ''
    ? `IDENTIFIED BY ${quotedText(password)}`
    : `IDENTIFIED BY PASSWORD '*${sha1(sha1(Buffer.from(password)))
        .toString('hex')
        .toUpperCase()}'`
}

/** The statements that make the `wanted` accounts of the `present` ones; empty if they are the same. They bear any state in between. */
export async function toChangeAccounts(
  server: Pick<RunningServer, 'machine' | 'variables'>,
  passwords: Passwords,
  present: readonly Account[],
  wanted: readonly Account[],
): Promise<string> {
  const { users = usualUsers } = passwords
  const known = (await query(server.machine.remote, 'SHOW PRIVILEGES')).map(row => row.split('\t')[0]!.toUpperCase())
  const among = (all: readonly Account[], one: Account) => all.find(other => accountName(other) === accountName(one))
  const grantsOf = ({ user, host }: Account): string[] => {
    if (user !== users.own) return ['REPLICATION SLAVE ON *.* TO ?']
    if (['localhost', '%'].includes(host)) return ['ALL PRIVILEGES ON *.* TO ? WITH GRANT OPTION']
    return [
      `${overNetwork.filter(name => known.includes(name)).join(', ')} ON *.* TO ?`,
      `CREATE, DROP ON mysql.${halfMadeTable} TO ?`,
      ...(known.includes('BACKUP_ADMIN') ? ['INSERT ON mysql.plugin TO ?'] : []), // to install the clone plugin
    ]
  }
  // An account hides one with a wider host at once. So it gets its name only when it has its privileges.
  const create = (account: Account): string[] => {
    const draft = accountName({ user: 'tandem_draft', host: account.host })
    const password = account.user === users.own ? passwords.own : passwords.replication
    return [
      `DROP USER IF EXISTS ${draft}`,
      `CREATE USER ${draft} ${identified(server, password)} REQUIRE ${account.requires} PASSWORD EXPIRE NEVER`,
      ...grantsOf(account).map(grant => `GRANT ${grant.replace('?', () => draft)}`),
      `SET @step = IF(EXISTS(SELECT 1 FROM mysql.user WHERE User = ${quotedText(account.user)} AND Host = ${quotedText(account.host)}),
        ${quotedText(`DROP USER ${draft}`)}, ${quotedText(`RENAME USER ${draft} TO ${accountName(account)}`)})`,
      'PREPARE step FROM @step',
      'EXECUTE step',
    ]
  }
  const statements = [
    ...wanted.flatMap(account => {
      const found = among(present, account)
      if (found === undefined) return create(account)
      return found.requires === account.requires
        ? []
        : `ALTER USER IF EXISTS ${accountName(account)} REQUIRE ${account.requires}`
    }),
    ...present.flatMap(account => (among(wanted, account) ? [] : `DROP USER IF EXISTS ${accountName(account)}`)),
  ]
  return statements.map(text => `${text};\n`).join('')
}
